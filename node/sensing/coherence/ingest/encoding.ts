import { CodedError } from '../../../../protocols/shared/errors.ts'
import { encodingOf } from '../../../base/storage/encoding.ts'

export type Encoding = 'UTF-8' | 'UTF-16' | 'Windows-1252'

const UTF8 = new TextDecoder()
const WINDOWS = new TextDecoder('windows-1252')

/**
 * Decodes a chunk that holds only whole characters. Old Windows programs write one byte for each letter, which is
 * hardly ever valid UTF-8.
 */
export function decoded(bytes: Uint8Array): { text: string; encoding: Encoding } {
  const text = UTF8.decode(bytes)
  return text.includes('\ufffd')
    ? { text: WINDOWS.decode(bytes), encoding: 'Windows-1252' }
    : { text, encoding: 'UTF-8' }
}

/** The signatures of files that users mistake for text, each with the format's name and a remedy. */
const NO_TEXT = [
  ['PK\u0003\u0004', 'a spreadsheet or an archive', 'save it as CSV, or unpack it'],
  ['\u001f\u008b', 'compressed', 'unpack it, for example with gunzip'],
  ['PAR1', 'a Parquet file', 'save it as CSV'],
] as const

/** @throws CodedError E_INPUT_SYNTAX */
function refuseNoText(bytes: Buffer): void {
  for (const [beginning, what, hint] of NO_TEXT) {
    if (bytes.toString('latin1', 0, beginning.length) !== beginning) continue
    throw new CodedError('E_INPUT_SYNTAX', `the recording is not text, but ${what}`, { hint })
  }
}

/** Converts a UTF-16 stream to UTF-8, and passes any other stream through. */
export async function* narrowed(source: AsyncIterable<Uint8Array>, onWide: () => void): AsyncGenerator<Uint8Array> {
  let held = Buffer.alloc(0)
  let decoder: InstanceType<typeof TextDecoder> | undefined
  let isBegun = false
  for await (const chunk of source) {
    if (isBegun) {
      yield decoder === undefined ? chunk : Buffer.from(decoder.decode(chunk, { stream: true }))
      continue
    }
    held = Buffer.concat([held, chunk])
    // Two bytes are needed to detect the encoding.
    if (held.length < 2) continue
    isBegun = true
    refuseNoText(held)
    const encoding = encodingOf(held)
    if (encoding !== 'utf-8') decoder = new TextDecoder(encoding)
    if (decoder !== undefined) onWide()
    yield decoder === undefined ? held : Buffer.from(decoder.decode(held, { stream: true }))
  }
  if (!isBegun) yield held
}
