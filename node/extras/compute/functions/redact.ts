import { inspect } from 'node:util'

/** A log line may hold only a piece of a secret, because it was cut, parsed or escaped. Pieces of this length are hidden. */
const PIECE_CHARS = 12
const MIN_LINE_CHARS = 8

function formsOf(secret: string): string[] {
  const lines = secret.split(/\r?\n/).filter(({ length }) => length >= MIN_LINE_CHARS)
  return [secret, ...lines].flatMap((part) => [
    part,
    JSON.stringify(part).slice(1, -1),
    inspect(part, { breakLength: Infinity }).slice(1, -1),
    encodeURIComponent(part.toWellFormed()),
    new URLSearchParams({ '': part }).toString().slice(1),
  ])
}

/** Returns a function that hides the secrets in a text, also in the forms that JSON, URLs and `console` give them. */
export function redactorOf(secrets: readonly string[]): (text: string) => string {
  const [pieces, lengths] = [new Set<string>(), new Set<number>()]
  for (const form of new Set(secrets.flatMap(formsOf))) {
    const length = Math.min(form.length, PIECE_CHARS)
    lengths.add(length)
    // Only the pieces of a secret itself overlap, which keeps the set small.
    const stride = secrets.includes(form) ? 1 : length
    for (let at = 0; at + length < form.length; at += stride) pieces.add(form.slice(at, at + length))
    pieces.add(form.slice(-length))
  }
  if (pieces.size === 0) return (text) => text
  return (text) => {
    let [shown, hiddenTo] = ['', -1]
    for (let at = 0; at < text.length; at++) {
      const wasHidden = at <= hiddenTo
      for (const length of lengths)
        if (pieces.has(text.slice(at, at + length))) hiddenTo = Math.max(hiddenTo, at + length)
      if (at >= hiddenTo) shown += text[at]
      else if (!wasHidden) shown += '[secret]'
    }
    return shown
  }
}
