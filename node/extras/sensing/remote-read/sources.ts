// Finds the signals, sites and series that a query selects.
import { tagsOf } from '../../../../protocols/readings/series.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Call } from '../../../base/http/serve.ts'
import { labelled, mayReadSeries, readHours, type Readings } from '../readings/index.ts'
import type { Source } from './answer.ts'
import type { Query } from './wire.ts'

const HOUR_US = 3_600_000_000
/** The first four are in the order of the columns of `readHours`. No signal's own metric has a colon. */
const HOURLY = ['mean', 'min', 'max', 'count', 'sum'].map((name) => `:hourly_${name}`)

type Asker = Pick<Call, 'caller' | 'signal'> & { node: NodeContext; store: Readings }

export class SourceFinder {
  /** The signals that each cell listed last. */
  readonly #signals = new Map<string, Set<string>>()

  /** The protocol has no warnings, so a site that is away only lacks its newest readings. */
  async find(asker: Asker, query: Query): Promise<Source[]> {
    const { sites, silentCells } = await asker.store.hurried.records(undefined, asker.signal)
    for (const [cell, own] of Map.groupBy(sites, ({ root }) => root.cell))
      this.#signals.set(cell, new Set(own.map(({ root }) => root.signal)))
    const sources: Source[] = []
    for (const [name, records] of Map.groupBy(sites, ({ root }) => root.signal))
      for (const suffix of listSuffixes(query, name)) {
        const wanted = labelled(records).filter((site) => fits(query, new Map([['site', site.name]])))
        const names = new Map(wanted.map((site) => [site.peerId, site.name]))
        sources.push(...(await openSources(asker, query, { name, suffix, names })))
      }
    // The error must not reveal a signal that the caller may not read.
    const isAsked = (name: string): boolean =>
      mayReadSeries(asker.caller, name, '') && listSuffixes(query, name).length > 0
    const missed = silentCells.filter((cell) => this.#signals.get(cell)?.values().some(isAsked))
    if (missed.length === 0 || sites.some(({ root }) => isAsked(root.signal))) return sources
    throw new CodedError('E_READINGS_PARTIAL', `these cells did not answer: ${missed.join(', ')}`)
  }
}

/** Only a query that spells out their name gets hourly sums, so `{signal="home"}` has just the readings. */
function listSuffixes(query: Query, name: string): string[] {
  const isHourly = query.matchers.some(({ label, text }) => label === '__name__' && text.includes(':hourly'))
  return ['', ...(isHourly ? HOURLY : [])].filter((suffix) => fits(query, labelsOf(name, suffix)))
}

async function openSources(
  asker: Asker,
  query: Query,
  { name, suffix, names }: { name: string; suffix: string; names: Map<string, string> },
): Promise<Source[]> {
  const [{ node, store, caller, signal }, stepUs] = [asker, suffix === '' ? 1 : HOUR_US]
  const roundUp = (ms: number): number => Math.ceil((1000 * ms) / stepUs) * stepUs
  const [span, nowMs] = [{ fromUs: roundUp(query.fromMs), toUs: roundUp(query.toMs + 1) }, node.clock.now()]
  const { sites } = await store.hurried.view(name, span, signal, ({ site }) => names.has(site))
  return sites.map((site) => ({
    needsNoSamples: query.needsNoSamples,
    label(series) {
      const labels = withTags(labelsOf(name, suffix).set('site', names.get(site.root.site)!), series)
      const isSelected = query.matchers.every(({ label, matches }) => matches(labels.get(label) ?? ''))
      return isSelected && mayReadSeries(caller, name, series) ? labels : undefined
    },
    async *read(isWanted) {
      if (suffix === '') return yield* store.read(site, span, signal, { isWanted, nowMs })
      for await (const { series, timesUs, columns, sums } of readHours(asker, site, { span, isWanted, nowMs }))
        yield { series, timesUs, values: columns[HOURLY.indexOf(suffix)] ?? sums! }
    },
  }))
}

/** A tag whose name must change also gets the label `series`, so that no two series have the same labels. */
function withTags(labels: Map<string, string>, series: string): Map<string, string> {
  for (const [tag, value] of tagsOf(series)) {
    let label = validName(tag)
    while (labels.has(label) || label.startsWith('__') || ['', 'series'].includes(label)) label = `tag_${label}`
    labels.set(label, value)
    if (label !== tag) labels.set('series', series)
  }
  return labels
}

/** The label `signal` keeps `a.b` and `a-b` apart, which become the same metric. */
function labelsOf(signal: string, suffix: string): Map<string, string> {
  return new Map(Object.entries({ __name__: validName(signal) + suffix, signal }))
}

function validName(name: string): string {
  return name.replace(/\W/g, '_').replace(/^\d/, '_$&')
}

/** Whether the query accepts these labels, whatever others a series may have. */
function fits({ matchers }: Query, labels: ReadonlyMap<string, string>): boolean {
  return matchers.every(({ label, matches }) => !labels.has(label) || matches(labels.get(label)!))
}
