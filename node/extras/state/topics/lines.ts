import { isUtf8 } from 'node:buffer'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { MAX_MESSAGE_BYTES } from '../../../../protocols/topics/index.ts'
import { counted, printable } from '../../../base/cli/text.ts'
import { LineSplitter } from '../../../base/text/lines.ts'
import { MAX_BATCH } from './routes.ts'

/** A request stays below the API's limit of 1 MiB, even with one more message in which every byte is escaped. */
const BATCH_CHARS = 262_144
const MAX_NAMED = 20
/** These errors blame a message. Any other error would refuse the following lines too. */
const OF_ONE_LINE = ['E_TOPIC_TOO_LARGE', 'E_SCHEMA_MISMATCH', 'E_SCHEMA_COSTLY']

export function messageFor(subject: string, bytes: Buffer) {
  return isUtf8(bytes)
    ? { subject, data: bytes.toString() }
    : { subject, data: bytes.toString('base64'), encoding: 'base64' as const }
}
type Message = ReturnType<typeof messageFor>

interface Ports {
  /** Publishes all messages or none. */
  publish(messages: Message[]): Promise<unknown>
  note(text: string): void
}

/**
 * Publishes each line as a message. A line that is refused is named at once, and the others are still published.
 *
 * @returns the number of lines
 * @throws {CodedError} the code of the first refusal, when the input has ended
 */
export async function publishLines(
  subject: string,
  input: AsyncIterable<Uint8Array | string>,
  { publish, note }: Ports,
): Promise<number> {
  let [done, refused] = [0, 0]
  const named: { line: number; error: unknown }[] = []
  const refuse = (error: unknown): void => {
    done++
    if (refused++ < MAX_NAMED) named.push({ line: done, error })
    note(printable(`line ${done} was refused: ${messageOf(error)}`))
  }
  // The node does not say which message of a batch it refuses, so the batch is halved until that message is alone.
  const send = async (messages: Message[]): Promise<void> => {
    try {
      await publish(messages)
      done += messages.length
    } catch (error) {
      if (!OF_ONE_LINE.includes(codeOf(error))) throw error
      if (messages.length === 1) return refuse(error)
      await send(messages.slice(0, messages.length >> 1))
      await send(messages.slice(messages.length >> 1))
    }
  }
  try {
    for await (const lines of linesOf(input))
      for (const batch of batchesOf(subject, lines)) {
        if (batch === null) refuse(new CodedError('E_TOPIC_TOO_LARGE', 'the line is longer than 64 KiB'))
        else await send(batch)
      }
  } catch (error) {
    if (done > 0) note(`the first ${done} lines were published${refused > 0 ? `, except for ${refused}` : ''}`)
    throw error
  }
  if (refused === 0) return done
  const { line, error } = named[0]!
  const numbers = named.map((one) => one.line).join(', ') + (refused > named.length ? ' and more' : '')
  const which = refused === 1 ? `line ${line} was refused` : `lines ${numbers} were refused, the first because`
  const summary = `published ${done - refused} of ${counted(done, 'line')}; ${which}: ${messageOf(error)}`
  throw new CodedError(codeOf(error), summary, { hint: 'correct the refused lines, and publish only those again' })
}

/** Yields the complete lines of each chunk as soon as it arrives. A line over the limit is cut, but stays over it. */
async function* linesOf(input: AsyncIterable<Uint8Array | string>): AsyncIterable<Buffer[]> {
  const splitter = new LineSplitter(MAX_MESSAGE_BYTES)
  for await (const chunk of input) yield splitter.take(Buffer.from(chunk))
  if (splitter.heldBytes > 0) yield [splitter.end()]
}

/** Yields the messages of each request, and null in the place of a line that is too long. */
function* batchesOf(subject: string, lines: readonly Buffer[]): Iterable<Message[] | null> {
  let batch: Message[] = []
  let chars = 0
  for (const line of lines) {
    const isTooLong = line.length > MAX_MESSAGE_BYTES
    if (!isTooLong) {
      batch.push(messageFor(subject, line))
      chars += JSON.stringify(batch.at(-1)).length
      if (chars < BATCH_CHARS && batch.length < MAX_BATCH) continue
    }
    if (batch.length > 0) yield batch
    if (isTooLong) yield null
    batch = []
    chars = 0
  }
  if (batch.length > 0) yield batch
}
