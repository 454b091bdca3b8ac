/**
 * Decodes text in any common encoding. UTF-16 from Windows programs has a byte order mark or a zero beside each letter.
 *
 * @param isCut - the bytes are the beginning of a file, and may end within a character
 * @returns undefined if the bytes are not text
 */
export function textOf(bytes: Uint8Array, isCut = false): string | undefined {
  const [first, second] = bytes
  const encoding =
    (first === 0xff && second === 0xfe) || second === 0
      ? 'utf-16le'
      : (first === 0xfe && second === 0xff) || first === 0
        ? 'utf-16be'
        : 'utf-8'
  let text: string
  try {
    text = new TextDecoder(encoding, { fatal: encoding === 'utf-8' }).decode(bytes, { stream: isCut })
  } catch {
    // Spreadsheets on Windows save this encoding, which has no mark.
    text = new TextDecoder('windows-1252').decode(bytes)
  }
  // oxlint-disable-next-line no-control-regex
  return /[\u0000-\u0008]/.test(text.slice(0, 4096)) ? undefined : text
}
