/** How a proof lists a series without naming it (protocols/readings/spec.md, "Series"). */
import { seriesKey, tagsOf, type Tags } from '../../../../../protocols/readings/series.ts'
import { sha256 } from '../../../../../protocols/shared/sha256.ts'

const NAME_DIGITS = 32

function digitsOf(text: string, count: number): string {
  const digest = sha256(new TextEncoder().encode(text), Math.ceil(count / 2))
  return Array.from(digest, (byte) => byte.toString(16).padStart(2, '0'))
    .join('')
    .slice(0, count)
}

/** The hash of a tag is no longer than the tag, so a block never grows by its veils. */
function veilOfTag(tag: readonly [string, string]): string {
  const text = seriesKey([tag])
  return digitsOf(text, Math.min(text.length, 16))
}

/** Returns the hash of a series' name, followed by those of its tags. */
export function veilOf(series: string): string {
  return [digitsOf(series, NAME_DIGITS), ...Array.from(tagsOf(series), veilOfTag)].join()
}

/** Returns a test that every series with these tags passes, and by chance a few others. */
export function veilMatcherOf(where: Tags = {}): (veil: string) => boolean {
  const wanted = Object.entries(where).map((tag) =>
    tag[0] === 'series' ? digitsOf(tag[1], NAME_DIGITS) : veilOfTag(tag),
  )
  return (veil) => wanted.every((hash) => veil.split(',').includes(hash))
}
