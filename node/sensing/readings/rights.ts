// The right `readings.read:home/room=kitchen,` covers the series of the signal home that have this tag. With a slash in
// place of the comma, it also covers values such as `kitchen/oven`.
import { seriesKey, tagsOf, type Tags } from '../../../protocols/readings/series.ts'
import type { Caller } from '../../base/http/caller.ts'
import { demand, mayAccess } from '../../base/http/rights.ts'

function resourcesOf(name: string, tags: Iterable<[string, string]>): string[] {
  return [name, ...[...tags].flatMap((pair) => ['/', ','].map((end) => `${name}/${seriesKey([pair])}${end}`))]
}

export function mayReadSeries(caller: Caller, name: string, series: string): boolean {
  if (mayAccess(caller, 'readings.read', name)) return true
  return resourcesOf(name, tagsOf(series)).some((resource) => mayAccess(caller, 'readings.read', resource))
}

/** A selection needs the right for the whole signal, or for one of its tags. @throws {CodedError} E_FORBIDDEN */
export function demandSelection(
  caller: Caller,
  action: string,
  { name, where = {} }: { name: string; where?: Tags },
): void {
  const { series = '', ...tags } = where
  // A name stands for its tags, and `series` is no tag of its own here.
  const named = [...tagsOf(series), ...Object.entries(tags)]
  const resources = resourcesOf(name, named)
  if (!resources.some((resource) => mayAccess(caller, action, resource))) demand(caller, action, resources.at(-1)!)
}
