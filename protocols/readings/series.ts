// The names of the series of one signal (spec.md, "Series").

export type Tags = Readonly<Record<string, string>>

export const MAX_SERIES_BYTES = 512
/** The most that `readings.max_series` can be. */
export const MAX_SERIES = 10_000

const escaped = (text: string): string => text.replace(/[\\,=]/g, '\\$&')
const unescaped = (text: string): string => text.replace(/\\(.)/gs, '$1')

/** Returns the name of a series, such as `field=temperature,room=kitchen`. The readings of a plain signal have the name ''. */
export function seriesKey(tags: Iterable<readonly [string, string]>): string {
  const sorted = [...tags].sort(([a], [b]) => (a < b ? -1 : 1))
  return sorted.map(([tag, value]) => `${escaped(tag)}=${escaped(value)}`).join()
}

export function tagsOf(series: string): Map<string, string> {
  const pairs = series.matchAll(/((?:\\.|[^\\,=])*)=((?:\\.|[^\\,=])*)(?:,|$)/gsy)
  return new Map(pairs.map(([, tag, value]) => [unescaped(tag!), unescaped(value!)]))
}

export function isSeriesKey(series: string): boolean {
  const isShort = new TextEncoder().encode(series).length <= MAX_SERIES_BYTES
  return isShort && series.isWellFormed() && /^\P{Cc}+$/u.test(series)
}

/** Returns a test for the series that have all of these tags. The tag `series` stands for the whole name. */
export function matcherOf(where: Tags = {}): (series: string) => boolean {
  const wanted = Object.entries(where)
  const written = wanted.map((pair) => seriesKey([pair]))
  return (series) =>
    wanted.every(([tag, value], at) =>
      tag === 'series' ? value === series : series.includes(written[at]!) && tagsOf(series).get(tag) === value,
    )
}
