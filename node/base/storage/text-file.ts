import { streamInput } from '../system/owner.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { encodingOf } from './encoding.ts'

const MAX_TEXT_BYTES = 16_777_216

/**
 * Decodes text from any editor: UTF-8, or UTF-16 as PowerShell writes it. Old Mac line endings are converted, or the
 * file would be a single line.
 *
 * @param file - named in the error
 * @throws {CodedError} `code` with the line, for an encoding that does not say what it is, such as Windows-1252
 */
export function textOf(bytes: Uint8Array, file: string, code = 'E_INVALID_INPUT'): string {
  try {
    return new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes).replace(/\r(?!\n)/g, '\n')
  } catch {
    const readable = new TextDecoder('latin1').decode(bytes.subarray(0, firstBad(bytes)))
    const line = readable.split(/\r\n|\n|\r/).length
    throw new CodedError(code, `${file}:${line}: the file is not UTF-8, so its letters could be any`, {
      hint: 'save it as UTF-8: an editor offers that as “encoding”; or `iconv -f WINDOWS-1252 -t UTF-8`',
    })
  }
}

/** Reads a file and decodes it with `textOf`. A pipe or a device has no size, so the bytes are counted as they come. */
export async function readText(file: string, code = 'E_INVALID_INPUT', maxBytes = MAX_TEXT_BYTES): Promise<string> {
  const chunks: Buffer[] = []
  let length = 0
  for await (const chunk of streamInput(file) as AsyncIterable<Buffer>) {
    chunks.push(chunk)
    if ((length += chunk.length) > maxBytes)
      throw new CodedError(code, `${file} is larger than the limit of ${maxBytes} bytes`)
  }
  return textOf(Buffer.concat(chunks), file, code)
}

/** Finds the first byte that is not UTF-8. Everything before it decodes, except perhaps a partial character. */
function firstBad(bytes: Uint8Array): number {
  let [good, bad] = [0, bytes.length]
  while (bad - good > 1) {
    const middle = (good + bad) >> 1
    if (isUtf8(bytes.subarray(0, middle))) good = middle
    else bad = middle
  }
  return good
}

function isUtf8(bytes: Uint8Array): boolean {
  try {
    // A stream may end within a character.
    new TextDecoder('utf-8', { fatal: true }).decode(bytes, { stream: true })
    return true
  } catch {
    return false
  }
}
