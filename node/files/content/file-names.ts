import { CodedError } from '../../../protocols/shared/errors.ts'

// On Linux and in UnixFS a name is bytes. In a string, each byte that is not UTF-8 stands as a lone surrogate, U+DC80 to
// U+DCFF, as in Python's `surrogateescape`. No name changes on its way through a string, and a leading BOM stays.

const ESCAPE = 0xdc00
const ESCAPED = /([\udc80-\udcff])/u

/** The page uses this file too, and a browser has no `isUtf8`. Only valid UTF-8 comes back unchanged from a string. */
function isUtf8(bytes: Buffer): boolean {
  return Buffer.from(bytes.toString()).equals(bytes)
}

export function decodeName(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const text = buffer.toString()
  if (!text.includes('\uFFFD') || isUtf8(buffer)) return text
  let name = ''
  for (let at = 0; at < buffer.length;) {
    const length = [1, 2, 3, 4].find((count) => isUtf8(buffer.subarray(at, at + count)))
    name += length === undefined ? String.fromCharCode(ESCAPE + buffer[at]!) : buffer.toString('utf8', at, at + length)
    at += length ?? 1
  }
  return name
}

export function encodeName(name: string): Buffer {
  return Buffer.from(name.isWellFormed() ? name : bytesOfName(name))
}

/** The same without `Buffer`, because the page writes tar too. */
export function bytesOfName(name: string): Uint8Array {
  const encoder = new TextEncoder()
  if (name.isWellFormed()) return encoder.encode(name)
  const bytesOf = (part: string, at: number) => (at % 2 === 0 ? [...encoder.encode(part)] : part.charCodeAt(0) - ESCAPE)
  return Uint8Array.from(name.split(ESCAPED).flatMap(bytesOf))
}

/**
 * The API names files in JSON, so only what is UTF-8 can be added.
 *
 * @throws {CodedError} E_NAME_ENCODING
 */
export function checkEncoding(path: string, link = ''): void {
  if (!path.isWellFormed()) throw notUtf8(`the name of ${shownName(path)}`)
  if (!link.isWellFormed()) throw notUtf8(`the target of the link ${path}, ${shownName(link)},`)
}

export function notUtf8(what: string): CodedError {
  return new CodedError('E_NAME_ENCODING', `${what} is not valid UTF-8`, {
    hint: 'rename it, for example with `convmv -f latin1 -t utf8 -r --notest DIR`, or pack it with tar and add the archive',
  })
}

export function shownName(name: string): string {
  return name.replace(new RegExp(ESCAPED, 'gu'), (byte) => `\\x${(byte.charCodeAt(0) - ESCAPE).toString(16)}`)
}
