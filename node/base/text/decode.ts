// All text is UTF-8, unless a byte order mark says that it is UTF-16. The page uses this file too.
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js'
import { CodedError } from '../../../protocols/shared/errors.ts'

export const SAVE_AS_UTF8 = 'save it as UTF-8 in an editor, or convert it with `iconv -f WINDOWS-1252 -t UTF-8`'

/** @param start - the first bytes of the text */
export function decoderFor(start: Uint8Array, fatal = false): InstanceType<typeof TextDecoder> {
  return new TextDecoder(getBOMEncoding(start) ?? 'utf-8', { fatal })
}

/**
 * @param isCut - the bytes are the beginning of a file, and may end within a character
 * @returns undefined if the bytes are not text
 */
export function textIn(bytes: Uint8Array, isCut = false): string | undefined {
  try {
    const text = decoderFor(bytes, true).decode(bytes, { stream: isCut })
    return text.slice(0, 4096).includes('\0') ? undefined : text
  } catch {
    return undefined
  }
}

/** Decodes a file, and converts the line ends of old Macs. @throws {CodedError} `code`, with the first bad line */
export function textOf(bytes: Uint8Array, file: string, code = 'E_INVALID_INPUT'): string {
  const text = textIn(bytes)
  if (text !== undefined) return text.replace(/\r(?!\n)/g, '\n')
  // oxlint-disable-next-line no-control-regex
  const [readable = ''] = decoderFor(bytes)
    .decode(bytes)
    .split(/[\0\ufffd]/, 1)
  const line = readable.split(/\r\n|\n|\r/).length
  throw new CodedError(code, `${file}:${line}: the file is not UTF-8 text`, { hint: SAVE_AS_UTF8 })
}

/** Converts a stream of UTF-16 to UTF-8, and passes any other stream through. @param onStart - gets the first bytes */
export async function* utf8Of(
  source: AsyncIterable<Uint8Array>,
  onStart?: (bytes: Buffer, encoding: string) => void,
): AsyncGenerator<Uint8Array> {
  let start = Buffer.alloc(0)
  let decoder: InstanceType<typeof TextDecoder> | undefined
  for await (let chunk of source) {
    if (decoder === undefined) {
      chunk = start = Buffer.concat([start, chunk])
      if (start.length < 2) continue
      decoder = decoderFor(start)
      onStart?.(start, decoder.encoding)
    }
    yield decoder.encoding === 'utf-8' ? chunk : Buffer.from(decoder.decode(chunk, { stream: true }))
  }
  if (decoder === undefined) yield start
}
