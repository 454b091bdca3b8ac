import { isUtf8 } from 'node:buffer'
import { Option, type Command } from 'commander'
import { CodedError } from '../../protocols/shared/errors.ts'
import { MAX_MESSAGE_BYTES } from '../../protocols/topics/index.ts'
import { createClient } from '../cli/client.ts'
import { readStdin } from '../cli/input.ts'
import type { Io } from '../cli/io.ts'
import { countArgument, examples, type Register } from '../cli/program.ts'
import { readBytes } from '../cli/read-text.ts'
import { counted, printable } from '../cli/text.ts'
import { MAX_BATCH, publishMessages, subscribe } from './routes.ts'

/** A request stays below the API's limit of 1 MiB, even with one more message in which every byte is escaped. */
const BATCH_CHARS = 262_144
const NEWLINE = 0x0a

export const register: Register = (program, io) => {
  const topic = program.command('topic').helpGroup('State').description('send messages across the mesh, at most once')
  examples(topic, "kairos topic sub 'sensors.>'", 'kairos topic pub sensors.kitchen 21.5')
  registerPub(topic, io)
  registerSub(topic, io)
}

function registerPub(parent: Command, io: Io): void {
  const command = parent
    .command('pub')
    .description('publish a message to those who are subscribed now')
    .argument('<subject>', 'words that are separated by dots')
    .argument('[message]', 'at most 64 KiB; the default is stdin')
    .option('--lines', 'publish each line of stdin as a message')
    .option('--local', 'deliver only to subscribers on this node, without a budget')
    .action(async (subject: string, message: string | undefined, { lines, local }: { lines?: true; local?: true }) => {
      if (lines && message !== undefined) throw new CodedError('E_USAGE', 'give either a message or --lines')
      const client = createClient(io)
      const batches = lines
        ? linesOf(readStdin(io))
        : [[message === undefined ? await readBytes(io, '-', MAX_MESSAGE_BYTES) : Buffer.from(message)]]
      let published = 0
      try {
        for await (const batch of batches)
          for (const messages of requestsOf(subject, batch))
            published += (await client.ask(publishMessages, { messages, local })).published
      } catch (error) {
        if (published > 0) io.note(`the first ${published} lines were published`)
        throw error
      }
      const text = `published ${counted(published, 'message')}`
      await io.document({ published }, () => (io.flags.quiet ? '' : text))
    })
  examples(command, 'kairos topic pub sensors.kitchen 21.5', 'kairos topic pub logs.web --lines --local')
}

/** Yields the complete lines of each chunk as soon as it arrives. */
async function* linesOf(input: AsyncIterable<Uint8Array | string>): AsyncIterable<Buffer[]> {
  let rest = Buffer.alloc(0)
  for await (const chunk of input) {
    rest = Buffer.concat([rest, Buffer.from(chunk)])
    const lines: Buffer[] = []
    for (let end = rest.indexOf(NEWLINE); end >= 0; end = rest.indexOf(NEWLINE)) {
      lines.push(rest.subarray(0, end))
      rest = rest.subarray(end + 1)
    }
    yield lines
    if (rest.length > MAX_MESSAGE_BYTES) throw new CodedError('E_TOPIC_TOO_LARGE', 'a line is longer than 64 KiB')
  }
  if (rest.length > 0) yield [rest]
}

function* requestsOf(subject: string, batch: readonly Buffer[]) {
  let messages = []
  let chars = 0
  for (const bytes of batch) {
    const message = isUtf8(bytes)
      ? { subject, data: bytes.toString() }
      : { subject, data: bytes.toString('base64'), encoding: 'base64' as const }
    messages.push(message)
    chars += JSON.stringify(message).length
    if (chars < BATCH_CHARS && messages.length < MAX_BATCH) continue
    yield messages
    messages = []
    chars = 0
  }
  if (messages.length > 0) yield messages
}

function registerSub(parent: Command, io: Io): void {
  const command = parent
    .command('sub')
    .description('print the messages that are published from now on')
    .argument('<subject>', 'a subject in which * stands for one word, and a final > for one or more')
    .option('-n, --count <n>', 'stop after this many messages', countArgument(1))
    .addOption(new Option('--raw', 'write only the data, unchanged, with a line break after each message'))
    .action(async (subject: string, { count = Infinity, raw }: { count?: number; raw?: true }) => {
      let seen = 0
      for await (const row of createClient(io).rows(subscribe, { subject })) {
        if (row.type === 'subscribed') {
          io.note(`ready: subscribed to ${subject}`)
          continue
        }
        if (raw && !io.flags.json)
          await io.write(Buffer.concat([Buffer.from(row.data, row.encoding), Buffer.of(NEWLINE)]))
        else
          await io.row(row, () =>
            printable(`${row.subject} ${row.encoding ? 'base64:' : ''}${row.data.replace(/\r?\n?$/, '')}`),
          )
        if (++seen >= count) return
      }
      throw new CodedError('E_STOPPING', 'the node ended the subscription')
    })
  examples(command, "kairos topic sub 'sensors.>'", "kairos topic sub 'sensors.*.temperature' --count 1 --json")
}
