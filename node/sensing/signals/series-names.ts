import { hash } from 'node:crypto'
import { MAX_SERIES_BYTES, seriesKey } from '../../../protocols/readings/series.ts'

type Pair = readonly [tag: string, value: string]

/** A folded name leaves this room for its field, so that all fields of a line keep the same labels. */
const FIELD_BYTES = 48
/** Telegraf sets these tags of a container itself. The others are its labels. */
const NO_LABEL = /^(?:field|measurement|topic|name|(?:engine_)?host|cpu|device|network|container_\w+)$/
/** People select by these labels, so they are folded last. */
const TELLING_LABEL = /^[^.]+$|\.(?:service|project|(?:service|pod|container)\.name|namespace)$/

/**
 * Returns the name of a series. The labels of a container can have kilobytes, and released nodes refuse a segment with
 * such a name. So the labels that do not fit are folded into one tag with their hash, which keeps the series apart.
 */
export function nameSeries(tags: readonly Pair[]): string {
  const whole = seriesKey(tags)
  if (Buffer.byteLength(whole) <= MAX_SERIES_BYTES || !tags.some(([tag]) => tag === 'container_name')) return whole
  const measure = (pair: Pair): number =>
    Math.max(Buffer.byteLength(seriesKey([pair])) + 1, pair[0] === 'field' ? FIELD_BYTES : 0)
  const labels = tags.filter(([tag]) => !NO_LABEL.test(tag))
  const kept = tags.filter(([tag]) => NO_LABEL.test(tag))
  kept.push(['labels_hash', hash('sha256', seriesKey(labels)).slice(0, 16)])
  let room = kept.reduce((left, pair) => left - measure(pair), MAX_SERIES_BYTES)
  const ranked = labels.map((pair) => ({ pair, rank: measure(pair) / (TELLING_LABEL.test(pair[0]) ? 4 : 1) }))
  for (const { pair } of ranked.sort((a, b) => a.rank - b.rank || (a.pair[0] < b.pair[0] ? -1 : 1)))
    if (pair[0] !== 'labels_hash' && (room -= measure(pair)) >= 0) kept.push(pair)
  return seriesKey(kept)
}

/** @param rules - each has the form TAG=PATTERN */
export function isExcluded(tags: readonly Pair[], rules: readonly string[] = []): boolean {
  return rules.some((rule) =>
    tags.some(([tag, value]) => {
      if (!rule.startsWith(`${tag}=`)) return false
      const pattern = rule.slice(tag.length + 1)
      return matchesStars(value, pattern) || (tag === 'topic' && matchesTopic(value, pattern))
    }),
  )
}

export function matchesTopic(topic: string, filter: string): boolean {
  const [levels, wanted] = [topic.split('/'), filter.split('/')]
  const isLongEnough = wanted.at(-1) === '#' ? levels.length >= wanted.length - 1 : levels.length === wanted.length
  return isLongEnough && wanted.every((one, at) => one === '#' || one === '+' || one === levels[at])
}

/** A regular expression with many stars could take very long. */
function matchesStars(text: string, pattern: string): boolean {
  const [first = '', ...middle] = pattern.split('*')
  const last = middle.pop()
  if (last === undefined) return text === pattern
  let end = first.length
  for (const part of middle) end = text.includes(part, end) ? text.indexOf(part, end) + part.length : Infinity
  return text.startsWith(first) && text.endsWith(last) && end + last.length <= text.length
}
