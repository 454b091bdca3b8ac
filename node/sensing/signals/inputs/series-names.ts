import { hash } from 'node:crypto'
import { MAX_SERIES_BYTES, seriesKey, tagsOf } from '../../../../protocols/readings/series.ts'

type Pair = readonly [tag: string, value: string]

/** A folded name leaves this room for its field, so that all fields of a line keep the same labels. */
const FIELD_BYTES = 48
/** Telegraf sets these tags of a container itself. The others are its labels. */
const NO_LABEL = /^(?:field|measurement|topic|name|(?:engine_)?host|cpu|device|network|container_\w+)$/
/** People select by these labels, so they are folded last. */
const TELLING_LABEL = /^[^.]+$|\.(?:service|project|(?:service|pod|container)\.name|namespace)$/

/**
 * Returns the name of a series. The labels of a container can have kilobytes, and nodes refuse a segment with
 * such a name. So the labels that do not fit are folded into one tag with their hash, which keeps the series apart.
 */
export function nameSeries(tags: readonly Pair[]): string {
  const whole = seriesKey(tags)
  if (Buffer.byteLength(whole) <= MAX_SERIES_BYTES || !tags.some(([tag]) => tag === 'container_name')) return whole
  const labels = tags.filter(([tag]) => !NO_LABEL.test(tag))
  const kept = tags.filter(([tag]) => NO_LABEL.test(tag))
  kept.push(['labels_hash', hash('sha256', seriesKey(labels)).slice(0, 16)])
  let room = kept.reduce((left, pair) => left - measure(pair), MAX_SERIES_BYTES)
  for (const pair of labels.sort(compareLabels))
    if (pair[0] !== 'labels_hash' && (room -= measure(pair)) >= 0) kept.push(pair)
  return seriesKey(kept)
}

function measure(pair: Pair): number {
  return Math.max(Buffer.byteLength(seriesKey([pair])) + 1, pair[0] === 'field' ? FIELD_BYTES : 0)
}

/** Stored names depend on this order, so it must not change. */
function compareLabels(a: Pair, b: Pair): number {
  const rank = (pair: Pair): number => measure(pair) / (TELLING_LABEL.test(pair[0]) ? 4 : 1)
  return rank(a) - rank(b) || (a[0] < b[0] ? -1 : 1)
}

/** Returns a tag that keeps a selection from matching a series only because it may have been folded. */
export function findFoldedTag(series: string, where: readonly Pair[]): string | undefined {
  if (!series.includes('labels_hash=')) return undefined
  const tags = tagsOf(series)
  const isLabel = ([tag]: Pair): boolean => !NO_LABEL.test(tag) && tag !== 'labels_hash' && tag !== 'series'
  const kept = [...tags].filter(isLabel)
  const unmet = where.filter(([tag, value]) => tags.get(tag) !== value)
  const mayBeFolded = (pair: Pair): boolean =>
    isLabel(pair) && !tags.has(pair[0]) && kept.every((label) => compareLabels(label, pair) < 0)
  return unmet.every(mayBeFolded) ? unmet[0]?.[0] : undefined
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
