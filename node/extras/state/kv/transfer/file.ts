// The format of `kairos kv export` (docs/extras/keys.md, "Export and import").
import { createHash } from 'node:crypto'
import { z } from 'zod'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { LF, LineSplitter } from '../../../../base/text/lines.ts'
import { isLease, type Item, type Source } from './types.ts'

const FORMAT = 'kairos-kv'
const VERSION = 1
const MAX_LINE_BYTES = 16_777_216
const OPENING = Buffer.from(`{"format":"${FORMAT}"`)

const whole = z.int().min(0)
const id = z.string().regex(/^[0-9a-f]{16}$/)
const bytes = z.string().transform((text) => Buffer.from(text, 'base64'))
const header = z.object({ version: whole, revision: whole })
const line = z.union([
  z.strictObject({ key: bytes, value: bytes, lease: id.exactOptional(), expires: whole.exactOptional() }),
  z.strictObject({ id, ttl: whole, grantedTtl: whole }),
  z.strictObject({ sha256: z.string() }),
])

/** The last line has the hash of all others, so it is missing if the source fails. */
export async function* linesOf(revision: number, items: AsyncIterable<Item>): AsyncGenerator<Buffer> {
  const hash = createHash('sha256')
  const hashed = (value: object): Buffer => {
    const text = Buffer.from(`${JSON.stringify(value)}\n`)
    hash.update(text)
    return text
  }
  yield hashed({ format: FORMAT, version: VERSION, revision })
  for await (const item of items)
    yield hashed(
      isLease(item) ? item : { ...item, key: item.key.toString('base64'), value: item.value.toString('base64') },
    )
  yield Buffer.from(`${JSON.stringify({ sha256: hash.digest('hex') })}\n`)
}

/** Reads the whole file once to check it. @throws {CodedError} E_KV_FILE */
export async function fileSource(name: string, open: () => AsyncIterable<Uint8Array>): Promise<Source> {
  const source = { revision: 0, items: () => itemsIn(name, open(), (revision) => (source.revision = revision)) }
  for await (const _ of source.items()) continue
  return source
}

async function* itemsIn(name: string, chunks: AsyncIterable<Uint8Array>, onHeader: (revision: number) => void) {
  const hash = createHash('sha256')
  let [number, hasEnded] = [0, false]
  for await (const text of split(name, chunks)) {
    if (hasEnded) throw unusable(name, `is damaged: it continues after its last line, which is line ${number}`)
    if (++number === 1) {
      const { version, revision } = parse(name, header, text, number)
      if (version !== VERSION)
        throw unusable(name, `has the format version ${version}`, 'import it with a newer release')
      onHeader(revision)
    } else {
      const item = parse(name, line, text, number)
      if (!('sha256' in item)) yield item
      else if (item.sha256 === hash.copy().digest('hex')) hasEnded = true
      else throw unusable(name, 'is damaged: its content does not match its checksum')
    }
    hash.update(text)
  }
  if (!hasEnded) throw unusable(name, number === 0 ? 'is empty' : `is cut off after line ${number}`)
}

function parse<T>(name: string, schema: z.ZodType<T>, text: Buffer, number: number): T {
  try {
    return schema.parse(JSON.parse(text.toString()))
  } catch {
    throw unusable(name, text.at(-1) === LF ? `is damaged in line ${number}` : `is cut off in line ${number}`)
  }
}

/** Yields each line with its line break. */
async function* split(name: string, chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  const splitter = new LineSplitter()
  let isFirst = true
  for await (const chunk of chunks) {
    if (isFirst && !OPENING.subarray(0, chunk.length).equals(chunk.subarray(0, OPENING.length))) {
      const hint = 'to import a snapshot of etcd, restore it into etcd and use --from-etcd URL'
      throw unusable(name, `was not written by ${kairos('kv export')}`, hint)
    }
    isFirst = false
    for (const text of splitter.take(chunk)) yield Buffer.concat([text, Buffer.of(LF)])
    if (splitter.heldBytes > MAX_LINE_BYTES) throw unusable(name, 'is damaged: a line is longer than 16 MiB')
  }
  if (splitter.heldBytes > 0) yield splitter.end()
}

function unusable(name: string, problem: string, hint = 'copy the file again, or make a new export'): CodedError {
  return new CodedError('E_KV_FILE', `${name} ${problem}`, { hint })
}
