import { createHash } from 'node:crypto'
import { stat } from 'node:fs/promises'
import { buffer } from 'node:stream/consumers'
import type { Command } from 'commander'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { nodeWordPairs, readBounded, trustFlags, type NodeWord, type TrustFlags } from '../chain/index.ts'
import { createClient } from '../../base/cli/client.ts'
import { readSource } from '../../base/cli/input.ts'
import type { Io } from '../../base/cli/io.ts'
import { STDOUT } from '../../base/cli/output.ts'
import { countArgument, examples } from '../../base/cli/program.ts'
import { counted, list, printable } from '../../base/cli/text.ts'
import { stampTime } from './routes.ts'
import type { VerifiedStamp } from './stamp.ts'

const EXTENSION = '.stamp'

export function registerStamps(time: Command, io: Io): void {
  const stamp = time
    .command('stamp')
    .argument('<file>', 'the file, or - for stdin; only its hash is sent')
    .description('have the validators sign that a file exists now')
    .option('-o, --output <proof>', `where to write the proof; FILE${EXTENSION} by default`)
    .option('--from <height>', 'start the proof at this epoch, for a verifier who has its checkpoint', countArgument(1))
    .action(async (file: string, flags: { output?: string; from?: number }) => {
      const { from, output = file === '-' ? STDOUT : `${file}${EXTENSION}` } = flags
      const sha256 = (await hashOf(io, file)).toString('hex')
      const proof = await proofOf(await buffer(createClient(io).bytes(stampTime, { sha256, from })))
      const { saveProof } = await import('../chain/index.ts')
      const made = { ...proof, output, verb: ['time', 'verify', file], isSignedApart: true as const }
      await saveProof(io, made, { sha256, output }, `saved to ${printable(output)}`)
    })
  examples(stamp, 'kairos time stamp report.pdf -o report.stamp')

  const verify = time
    .command('verify')
    .argument('<file>', 'the file that was stamped, or - for stdin')
    .argument('[proof]', `its proof; FILE${EXTENSION} by default`)
    .description('verify a time stamp, and show the time at which its file already existed; no node is needed')
  trustFlags(verify).action(async (file: string, given: string | undefined, flags: TrustFlags) => {
    if (file === '-' && given === undefined)
      throw new CodedError('E_USAGE', 'the proof is missing', { hint: 'name the proof file after the -' })
    const { verifyStamp } = await import('./stamp.ts')
    const sha256 = await hashOf(io, file)
    const proof = await readBounded(
      given ?? `${file}${EXTENSION}`,
      `give a proof that ${kairos('time stamp')} wrote`,
      io.signal,
    )
    const { verifyTrusting } = await import('../chain/index.ts')
    const verified = await verifyTrusting(io, flags, await proofOf(proof), (trust) => verifyStamp(proof, sha256, trust))
    await io.document(verified, (width) => verifiedText(verified, width))
  })
  examples(verify, 'kairos time verify report.pdf report.stamp', 'kairos time verify report.pdf --genesis genesis.json')
}

async function proofOf(file: Uint8Array) {
  const { decodeStamp } = await import('./stamp.ts')
  return { file, epochIn: () => decodeStamp(file).epoch }
}

async function hashOf(io: Io, file: string): Promise<Buffer> {
  if (file !== '-' && (await stat(file)).isDirectory())
    throw new CodedError('E_INVALID_INPUT', `${printable(file)} is a directory`, {
      hint: 'name a file, such as an archive of it',
    })
  const hash = createHash('sha256')
  for await (const chunk of readSource(io, file)) hash.update(chunk)
  return hash.digest()
}

function verifiedText(stamp: VerifiedStamp & { trustedNode: NodeWord | null }, width: number | undefined): string {
  const { existedBy, isUtc, sha256, mesh, signers, power, checkpoint } = stamp
  const signed = `${counted(signers.length, 'validator')} with ${Math.floor(100 * power)} % of the voting power`
  const facts: [string, string][] = [
    ['sha256', sha256],
    ['signed by', signed],
    ['mesh', `“${printable(mesh.name)}” (${mesh.id})`],
    ['checkpoint', checkpoint],
    ...nodeWordPairs(stamp.trustedNode),
  ]
  return `The file existed by ${existedBy} (${isUtc ? 'UTC' : 'mesh time; UTC is not vouched for'}).\n${list(facts, width)}`
}
