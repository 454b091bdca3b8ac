import { Option, type Command } from 'commander'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { createClient } from '../../../base/cli/client.ts'
import { advise, type Io } from '../../../base/cli/io.ts'
import { writeOutput } from '../../../base/cli/output.ts'
import { examples, repeatedArgument, type Register } from '../../../base/cli/program.ts'
import { readText } from '../../../base/cli/read-text.ts'
import { staleFlag } from '../../../base/cli/stale.ts'
import { printable } from '../../../base/cli/text.ts'
import { EXIT } from '../../../base/host/error-kinds.ts'
import { pcrsOption } from '../../../base/tpm/options.ts'
import { acceptNode, attestNode, MAX_ROOTS_CHARS, type Attestation } from './routes.ts'
import type { VerifyFlags } from './cli-verify.ts'

interface Flags {
  accept?: true
  roots?: string
  pcrs?: number[]
  output?: string
}

const VERDICTS = {
  accepted: 'has the accepted measurements',
  changed: 'has other measurements than the accepted ones',
  unaccepted: 'has its enrolled TPM, but no measurements were accepted for it yet',
  unverified: 'has no enrolled TPM, and has sent a report that is not verified yet',
}

export const register: Register = (program, io) => {
  const command = program
    .command('attest')
    .description('use a member’s TPM to check which software its machine has booted')
    .argument('<node>', 'a name or peer id')
    .option('--accept', 'accept the member’s present measurements')
    .option('--roots <file>', 'the manufacturer’s certificates in PEM; with --accept, they enrol the TPM')
    .addOption(pcrsOption('with --accept, the measurements that count; 0,2,4,7 by default'))
    .addOption(new Option('-o, --output <file>', 'write the report of a confidential machine').conflicts('accept'))
    .action((node: string, flags: Flags) => attest(io, node, flags))
  staleFlag(command, io)
  examples(
    command,
    'kairos attest two',
    'kairos attest two --accept --roots roots.pem',
    'kairos attest two -o two.json',
  )
  registerVerify(command, io)
}

async function attest(io: Io, node: string, { accept, roots, pcrs, output }: Flags): Promise<void> {
  if (accept === undefined && (roots ?? pcrs) !== undefined)
    throw new CodedError('E_USAGE', '--roots and --pcrs need --accept', { hint: 'add --accept' })
  const client = createClient(io)
  const found = await (accept
    ? client.ask(acceptNode, { node, pcrs, roots: roots && (await readText(io, roots, MAX_ROOTS_CHARS)) })
    : client.ask(attestNode, { node, stale: io.isStale }))
  const isCollected = found.verdict === 'unverified' && output !== undefined
  if (found.verdict !== 'accepted' && !isCollected) io.exitCode = EXIT.refused
  if (output === undefined || (await saveEvidence(io, output, found))) await io.document(found, () => textOf(found))
  if (found.verdict === 'changed' || found.verdict === 'unaccepted')
    io.note('If you trust the machine as it is now, run this command again with --accept.')
  if (found.evidence !== null)
    advise(
      io,
      `To verify its report, ${output ? '' : 'add -o FILE and '}run ${kairos('attest verify FILE --roots FILE')}.`,
    )
}

/** @returns whether stdout is still free */
function saveEvidence(io: Io, output: string, { evidence, name }: Attestation): Promise<boolean> {
  if (evidence !== null)
    return writeOutput(io, output, [Buffer.from(`${JSON.stringify(evidence)}\n`)], { isText: true })
  throw new CodedError('E_ATTEST_UNENROLLED', `${name} has sent no report of a confidential machine`, {
    hint: 'set attest.tsm on that node, or leave out -o',
  })
}

function textOf({ name, verdict, pcrs }: Attestation): string {
  const lines = pcrs.flatMap(({ pcr, value, accepted }) => [
    `PCR ${String(pcr).padEnd(4)} ${value}`,
    ...(accepted === null || accepted === value ? [] : [`  was    ${printable(accepted)}`]),
  ])
  return [`${printable(name)} ${VERDICTS[verdict]}`, ...lines].join('\n')
}

function registerVerify(parent: Command, io: Io): void {
  const command = parent
    .command('verify')
    .description('verify a report of SEV-SNP, SGX or TDX against --roots; no node is needed')
    .argument('<file>', `what ${kairos('attest NODE -o FILE')} wrote, or a bare report`)
    .option('--certificate <file>', 'a certificate that the report lacks, such as AMD’s VCEK', repeatedArgument)
    .option('--measurement <hex>', 'the launch measurement that the report must have')
    .option('--collateral <file>', 'Intel’s revocations and firmware levels in JSON; refuses an outdated platform')
    .action(async (file: string, flags: Omit<VerifyFlags, 'roots'>) => {
      const { roots } = parent.opts<Flags>()
      if (roots === undefined)
        throw new CodedError('E_USAGE', 'verifying a report needs the root certificate of AMD or Intel', {
          hint: 'get it from the manufacturer, and add --roots FILE',
        })
      await (await import('./cli-verify.ts')).runVerify(io, file, { ...flags, roots })
    })
  examples(
    command,
    'kairos attest verify two.json --roots intel.pem',
    'kairos attest verify enclave.quote --roots intel.pem --collateral collateral.json',
  )
}
