export const NUMBER = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i

/** `stray` is the text between the closing quote and the end of the field. */
type Field = { value: string; stray: string; end: number }

/** Returns the position of the quote that closes the one at `open`, or -1. */
export function closingQuote(text: string, open: number): number {
  let at = text.indexOf('"', open + 1)
  while (at >= 0 && text[at + 1] === '"') at = text.indexOf('"', at + 2)
  return at
}

/**
 * Reads the CSV field that starts at `from`, which may be quoted as in RFC 4180.
 *
 * @param ends - the characters that end a field outside quotes
 * @param opening - matches the start of a quoted field
 * @returns undefined if a quote is never closed
 */
export function fieldAt(text: string, from: number, ends: string, opening = /^\s*"/): Field | undefined {
  const endFrom = (at: number): number => {
    while (at < text.length && !ends.includes(text[at]!)) at += 1
    return at
  }
  const plain = text.slice(from, endFrom(from))
  if (!opening.test(plain)) return { value: plain, stray: '', end: from + plain.length }
  const open = from + plain.indexOf('"')
  const close = closingQuote(text, open)
  if (close < 0) return undefined
  const end = endFrom(close + 1)
  return { value: text.slice(open + 1, close).replaceAll('""', '"'), stray: text.slice(close + 1, end), end }
}
