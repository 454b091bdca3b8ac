import { buffer } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import { Option } from 'commander'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { nodeWordPairs, readBounded, trustFlags, type TrustFlags } from '../../../mesh/chain/index.ts'
import { createClient } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { countArgument, defaultVerb, examples, type Register } from '../../../base/cli/program.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { list, printable } from '../../../base/cli/text.ts'
import { EXIT } from '../../../base/host/error-kinds.ts'
import { askWithout, proveStable, releaseStop, showStable, type StableDocument } from './routes.ts'
import { answerText, reasonsOf, verifiedText } from './text.ts'
import type { StopVerdict } from './types.ts'

const RETRY_MS = 1000
/** With `--wait`, these pass by themselves: the asked node is restarting, or its cell is electing a leader. */
const PASSING = /^E_(NODE_NOT_RUNNING|NODE_UNREACHABLE|STOPPING|NO_QUORUM|OUTCOME_UNKNOWN|NOT_STABLE|EPOCH_UNKNOWN)$/

interface Flags {
  without?: string
  allowPause?: true
  dryRun?: true
  wait?: true
  output?: string
  from?: number
}

interface Answer {
  document: StableDocument | StopVerdict
  proof?: Uint8Array
}

export const register: Register = (program, io) => {
  const stable = program
    .command('stable')
    .description('ask whether the mesh is stable, or whether a node can be stopped')
  examples(stable, 'kairos stable', 'kairos stable --without alpha-2 --wait', 'kairos stable -o stable.proof')
  const check = defaultVerb(stable, 'check')
    .description('ask every cell whether it is stable; exit code 5 if one is not')
    .option(
      '--without <node>',
      'ask whether the named node can stop without harm to cell, chain and pins; if so, it gets the lease to stop',
    )
    .option('--allow-pause', 'with --without: accept a pause that the size of the mesh makes unavoidable')
    .option('--dry-run', 'with --without: take no lease')
    .option('--wait', 'ask again until the answer is yes, or until --timeout is over')
    .addOption(new Option('-o, --output <file>', 'write the signed statements to a file').conflicts('without'))
    .option('--from <height>', 'with -o: start the proof at this epoch, for a verifier who has it', countArgument(1))
    .action((flags: Flags) => run(io, flags))
  examples(check, 'kairos stable check --without alpha-2 --dry-run')
  routeVerb(stable, io, releaseStop, {
    flags: { peer: { value: 'node' } },
    examples: ['kairos stable release alpha-2'],
    text: ({ name, hadLease }) => printable(hadLease ? `the lease of ${name} has ended` : `${name} has no lease`),
  })
  const verify = stable
    .command('verify <file>')
    .description(`verify a file of ${kairos('stable -o')}; no node is needed`)
  trustFlags(verify).action(async (file: string, flags: TrustFlags) => {
    const { verifyTrusting } = await import('../../../mesh/chain/index.ts')
    const { epochIn, verifyProof } = await import('./verify.ts')
    const proof = await readBounded(file, `name a file that ${kairos('stable -o')} wrote`, io.signal)
    const verified = await verifyTrusting(io, flags, { file: proof, epochIn }, (trust) => verifyProof(proof, trust))
    await io.document(verified, () => verifiedText(verified) + list(nodeWordPairs(verified.trustedNode)))
  })
  examples(verify, 'kairos stable verify stable.proof --genesis genesis.json')
}

async function run(io: Io, flags: Flags): Promise<void> {
  if (flags.without === undefined && (flags.allowPause ?? flags.dryRun) !== undefined)
    throw new CodedError('E_USAGE', '--allow-pause and --dry-run need --without', {
      hint: 'name the node to be stopped',
    })
  if (flags.output === undefined && flags.from !== undefined)
    throw new CodedError('E_USAGE', '--from needs -o', { hint: 'name the file to be written' })
  const { document, proof } = await (flags.wait === true ? waitForYes(io, flags) : ask(io, flags))
  io.exitCode = document.isStable ? EXIT.ok : EXIT.unhealthy
  if (proof === undefined) return io.document(document, () => answerText(document))
  const { saveProof } = await import('../../../mesh/chain/index.ts')
  const { epochIn } = await import('./verify.ts')
  const made = { file: proof, epochIn, output: flags.output!, verb: ['stable', 'verify'], isSignedApart: true as const }
  await saveProof(io, made, document, `${answerText(document)}saved to ${printable(made.output)}`)
}

async function waitForYes(io: Io, flags: Flags): Promise<Answer> {
  let told = ''
  for (;;) {
    const answer = await ask(io, flags).catch((error: unknown) => {
      if (io.signal.aborted || !PASSING.test(codeOf(error))) throw error
      return printable((error as Error).message)
    })
    if (typeof answer !== 'string' && answer.document.isStable) return answer
    const reasons = typeof answer === 'string' ? answer : reasonsOf(answer.document).join('; ')
    if (reasons !== told) io.note(`waiting: ${(told = reasons)}`)
    // The jitter keeps two callers that want the same lease from colliding again.
    await delay(RETRY_MS * (0.5 + Math.random()), undefined, { signal: io.signal })
  }
}

async function ask(io: Io, { without, allowPause, dryRun, output, from }: Flags): Promise<Answer> {
  const client = createClient(io)
  if (without !== undefined) {
    const question = { peer: without, allowPause: allowPause === true, dryRun: dryRun === true }
    return { document: await client.ask(askWithout, question) }
  }
  const document = await client.ask(showStable)
  if (output === undefined || !document.isStable) return { document }
  return { document, proof: await buffer(client.bytes(proveStable, { from })) }
}
