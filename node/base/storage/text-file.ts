import { readFile } from 'node:fs/promises'
import { CodedError } from '../../../protocols/shared/errors.ts'

const BYTE_ORDER_MARKS: readonly [mark: readonly [number, number], encoding: string][] = [
  [[0xff, 0xfe], 'utf-16le'],
  [[0xfe, 0xff], 'utf-16be'],
]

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

/** Reads a file and decodes it with `textOf`. */
export async function readText(file: string, code?: string): Promise<string> {
  return textOf(await readFile(file), file, code)
}

/**
 * Detects the encoding by its byte order mark. Without one, UTF-16 shows as a 0 in every other one of the first bytes.
 */
export function encodingOf(bytes: Uint8Array): string {
  const [first, second] = bytes
  const marked = BYTE_ORDER_MARKS.find(([mark]) => mark[0] === first && mark[1] === second)
  if (marked !== undefined) return marked[1]
  if (bytes.length < 2 || first === second) return 'utf-8'
  return second === 0 ? 'utf-16le' : first === 0 ? 'utf-16be' : 'utf-8'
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
