import { buffer } from 'node:stream/consumers'
import type { Command } from 'commander'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { exportEpoch } from '../../../mesh/chain/index.ts'
import { createClient, type Client } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { examples } from '../../../base/cli/program.ts'
import { printable, shellWord } from '../../../base/cli/text.ts'
import { isStdout, STDOUT, writeOutput } from '../../../base/cli/output.ts'
import { fixedBy, proveEntry, showMemory } from '../routes.ts'
import { timeArgument } from '../../../base/cli/time-argument.ts'

interface Flags {
  output?: string
  epoch?: string
}

export function registerProve(journal: Command, io: Io): void {
  const command = journal
    .command('prove')
    .argument(
      '<entry>',
      'an index from `journal ls`, or a time, which selects the entry that `memory` shows',
      entryArgument,
    )
    .description('export an entry with an inclusion proof that can be verified offline')
    .option('-o, --output <file>', 'the output file; stdout by default')
    .option(
      '--epoch <file>',
      'also write the epoch that anchors the entry, signed by more than two thirds of the voting power',
    )
    .action(async (entry: Entry, { output = STDOUT, epoch }: Flags) => {
      if (epoch !== undefined && isStdout(epoch) && isStdout(output))
        throw new CodedError('E_USAGE', 'the proof and the epoch cannot both go to standard output', {
          hint: 'name a file with -o or --epoch',
        })
      const client = createClient(io)
      const { index, time } = 'index' in entry ? { ...entry, time: undefined } : await findEntry(client, entry.time)
      if (time !== undefined && epoch !== undefined)
        throw new CodedError(
          'E_JOURNAL_UNFIXED',
          'that entry is in an earlier journal, and --epoch works only for the current one',
          {
            hint: 'leave out --epoch',
          },
        )
      const fixed = epoch === undefined ? undefined : await fixedAt(client, index)
      const proof = await buffer(client.bytes(proveEntry, { index, time, size: fixed?.size }))
      const write = () => writeOutput(io, output, [proof], { isText: true })
      const document = { index, file: output, epoch: epoch ?? null, height: fixed?.height ?? null }
      const verb = ['journal', 'verify', isStdout(output) ? 'ENTRY' : output]
      if (epoch === undefined || fixed === undefined) {
        if (await write()) await io.document(document, () => printable(output))
        return io.flags.json ? undefined : io.note(await adviceOf(proof, verb))
      }
      const file = await buffer(client.bytes(exportEpoch, { height: fixed.height }))
      const { saveProof } = await import('../../../mesh/chain/index.ts')
      const made = { file, output: epoch, verb: [...verb, '--epoch'], afterWrite: write }
      await saveProof(io, made, isStdout(output) ? undefined : document, `${printable(output)}\n${printable(epoch)}`)
    })
  examples(
    command,
    'kairos journal prove 12 -o entry.tlog-proof',
    'kairos journal prove 2h -o entry.tlog-proof --epoch entry.kairos',
  )
}

/** An entry of an earlier journal is known by its index and its time together. */
async function findEntry(client: Client, at: number): Promise<{ index: number; time: number | undefined }> {
  const { index, origin, time } = await client.ask(showMemory, { time: at })
  return { index, time: origin === undefined ? undefined : Date.parse(time) }
}

/** A proof without an epoch rests on the node's key alone. */
async function adviceOf(proof: Buffer, verb: string[]): Promise<string> {
  const { parseProof } = await import('../../../../consensus/tlog/index.ts')
  const peerId = parseProof(proof.toString())?.checkpoint.origin.split('/')[2]
  const command = verb.map((word) => shellWord(word)).join(' ')
  return printable(`Anybody can verify it at any time with ${kairos(command)}, which must name the node ${peerId}.`)
}

async function fixedAt(client: Client, index: number): Promise<{ size: number; height: number }> {
  const { size, height } = await client.ask(fixedBy, { index })
  if (size !== null && height !== null) return { size, height }
  throw new CodedError('E_JOURNAL_UNFIXED', `no epoch has a report of this node that anchors entry ${index}`, {
    hint: `only a node with a signal that feeds the chain sends reports; on such a node, try again in a few seconds, or ask ${kairos('doctor')} whether its reports count`,
  })
}

type Entry = { index: number } | { time: number }

function entryArgument(text: string): Entry {
  const index = /^\d{1,15}$/.test(text) ? Number(text) : undefined
  return index === undefined ? { time: timeArgument(text) } : { index }
}
