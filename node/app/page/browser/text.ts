/**
 * Decodes text in any common encoding. UTF-16 from Windows programs has a byte order mark or a zero beside each letter.
 *
 * @returns undefined if the bytes are not text
 */
export function textOf(bytes: Uint8Array): string | undefined {
  const [first, second] = bytes
  const encoding =
    (first === 0xff && second === 0xfe) || second === 0
      ? 'utf-16le'
      : (first === 0xfe && second === 0xff) || first === 0
        ? 'utf-16be'
        : 'utf-8'
  const text = new TextDecoder(encoding).decode(bytes)
  // oxlint-disable-next-line no-control-regex
  return /[\u0000-\u0008]/.test(text.slice(0, 4096)) ? undefined : text
}
