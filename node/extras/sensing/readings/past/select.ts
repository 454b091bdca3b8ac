// Finds the sites of a span, and says what is missing from it.
import { elsewhere, kairos, suggest, type Advice } from '../../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { areClocksTooCoarse, ASSUMED_ERROR_MS } from '../../../../sensing/phase/index.ts'
import { matcherOf } from '../../../../../protocols/readings/series.ts'
import type { Span } from '../format/columns.ts'
import { rootCodec } from '../format/root.ts'
import { hasSeries } from '../format/series-entry.ts'
import { NO_TABLE, type IsWanted } from '../format/table.ts'
import { sightingsOf } from './series.ts'
import { entriesIn, isSegment, totalOf, type Entry, type GetEntries } from '../format/tree.ts'
import type { SpanParams } from '../read-routes.ts'
import type { ReadingsStore, SiteView } from '../types.ts'
import { LAST_US } from '../../../../../protocols/readings/limits.ts'
import { isCalled, labelled, namedNow, noSuchSite, type Labelled } from './sites.ts'
import { timeText, whereText } from './text.ts'

export interface Reader {
  readonly node: Pick<NodeContext, 'chain' | 'clock' | 'membership'>
  readonly store: ReadingsStore
  readonly signal: AbortSignal
}

export interface Selection {
  readonly span: Span
  readonly isWanted: IsWanted
  readonly sites: readonly Labelled<SiteView>[]
  /** A sentence for each cell and site whose readings may be incomplete. */
  readonly missing: string[]
}

/** @throws {CodedError} E_READINGS_SPAN */
export function spanAsked(fromMs: number, toMs: number): Span {
  const span = { fromUs: Math.round(1000 * fromMs), toUs: Math.round(1000 * toMs) }
  if (span.fromUs < span.toUs) return span
  throw new CodedError('E_READINGS_SPAN', 'the span ends before it begins', {
    hint: 'for example, the hour before the last one is --from 2h --to 1h',
  })
}

/** @throws {CodedError} E_NOT_KEPT, E_READINGS_NONE, E_READINGS_PARTIAL, E_READINGS_SPAN */
export async function select(reader: Reader, params: SpanParams): Promise<Selection> {
  const { name, where = {} } = params
  const selection = { ...(await selectSites(reader, params)), isWanted: matcherOf(where) }
  if (Object.keys(where).length === 0 || selection.missing.length > 0) return selection
  // The signed index still names a series that has been erased, and a proof must be able to show that.
  const erased = selection.sites.filter(({ amendments }) => Boolean(amendments?.erasures.length))
  const signedOf = async (site: SiteView) => ({
    ...site,
    root: rootCodec.decode(await reader.store.block(site.root.cell, site.cid, reader.signal)),
  })
  const sites = [...selection.sites, ...(await Promise.all(erased.map(signedOf)))]
  for (const span of [selection.span, { fromUs: 0, toUs: Infinity }])
    for (const site of sites)
      for await (const _ of sightingsOf(reader, site, span, selection.isWanted)) return selection
  throw new CodedError('E_READINGS_NONE', `the signal ${name} has no series${whereText(where)}`, {
    hint: `${kairos(`signal series ${name}`)} lists its series`,
  })
}

async function selectSites({ node, store, signal }: Reader, params: SpanParams): Promise<Omit<Selection, 'isWanted'>> {
  const { name, from = 0, to = LAST_US / 1000, site: wanted } = params
  const span = spanAsked(from, to)
  const found = await store.view(name, span, signal, (root) => wanted === undefined || isCalled(root, wanted))
  const sites = labelled(found.sites).filter((site) => wanted === undefined || isCalled(namedNow(site), wanted))
  const isNeeded = (cell: string): boolean =>
    wanted === undefined || sites.length === 0 || sites.some(({ root }) => root.cell === cell)
  const missing = found.silentCells
    .filter(isNeeded)
    .map((cell) =>
      found.lackingCells.includes(cell)
        ? `the cell ${cell} lists readings of a site, but no node that can be reached has them`
        : `the cell ${cell} did not answer, so its readings may be missing`,
    )
  missing.push(...found.waiting.map((site) => `${site} has readings that its cell has not stored yet`))
  if (sites.length === 0) {
    if (found.waiting.length > 0)
      throw partial(missing, `try again later; ${kairos('query backlog --all')} says why they wait`)
    if (found.lackingCells.length > 0)
      throw partial(
        missing,
        suggest`start the nodes that hold them; if they are gone, as after a restore without content, run ${elsewhere('signal forget', [name, 'SITE'], { on: 'cells' })} in that cell`,
      )
    if (missing.length > 0) throw partial(missing, `try again later; ${kairos('peers')} shows who is connected`)
    const others = wanted === undefined ? [] : (await store.records(name, signal)).sites
    if (others.length > 0) throw noSuchSite(others, wanted!)
    throw new CodedError('E_NOT_KEPT', `no site keeps the readings of ${name}`, {
      hint: suggest`a site keeps them if its signal was added with --keep, such as --keep 30d; another operator must also run ${elsewhere('signal set', [name, '--share', node.membership.self.cell], { on: 'cells' })}`,
    })
  }
  for (const { name: site, root, open, isBehind } of sites) {
    // A former member will never hand in anything more.
    if (
      (open !== undefined && !isBehind) ||
      root.mesh !== node.membership.meshId ||
      node.membership.isRevoked(root.site, root.cell)
    )
      continue
    if (node.membership.verifier.isKnownAsLeft(root.site, root.cell)) continue
    // A backlog is handed in oldest first, and may have been cut off. So the last reading counts, and not only the root's time.
    const lastMs =
      root.entries.length === 0 ? root.atMs : Math.min(root.atMs, Math.ceil(totalOf(root.entries).lastUs / 1000))
    if (isBehind) missing.push(`${site} did not answer with its backlog, which it may still be handing in`)
    else if (lastMs < to)
      missing.push(`${site} did not answer, and has handed in readings only up to ${timeText(lastMs)}`)
  }
  return { span, sites, missing }
}

export function indexOf({ store, signal }: Reader, { root }: Pick<SiteView, 'root'>): GetEntries {
  return (cid) => store.entries(root.cell, cid, signal)
}

export function isExpired({ node }: Reader, { expiresMs }: Entry): boolean {
  return expiresMs <= node.clock.now()
}

/** Returns the time of the last reading of the span that has expired at a site. */
export async function lastExpiredUs(
  reader: Reader,
  site: SiteView,
  { span, isWanted }: Selection,
): Promise<number | undefined> {
  const hasExpired = (entry: Entry): boolean => isExpired(reader, entry)
  let lastUs: number | undefined
  for await (const entry of entriesIn(site.root.entries, span, indexOf(reader, site), hasExpired))
    if (hasExpired(entry) && (!isSegment(entry) || hasSeries(entry, isWanted)))
      lastUs = Math.max(lastUs ?? 0, entry.lastUs)
  return lastUs
}

/** Like `select`. If the span has a beginning, readings that have expired count as missing. */
export async function selectWhole(reader: Reader, params: SpanParams): Promise<Selection> {
  const selection = await select(reader, params)
  for (const site of params.from === undefined ? [] : selection.sites) {
    const lastUs = await lastExpiredUs(reader, site, selection)
    if (lastUs !== undefined) selection.missing.push(expiredText(site.name, lastUs))
  }
  return selection
}

/**
 * Like `selectWhole`. Only a segment says whether its times are exact, so the sites of a rhythm whose lag depends on that
 * hand in their readings first. What has arrived since then came after the question.
 */
export async function selectMarked(reader: Reader, params: SpanParams): Promise<Selection> {
  const first = await selectWhole(reader, params)
  const isFast = ({ rhythmHz }: Labelled<SiteView>): boolean =>
    areClocksTooCoarse(2 * Math.PI * (rhythmHz ?? 0), 2 * ASSUMED_ERROR_MS)
  const waiting = first.sites.filter((site) => isFast(site) && Boolean(site.open?.size))
  if (first.sites.length < 2 || waiting.length === 0) return first
  const results = await Promise.allSettled(waiting.map(({ root }) => reader.store.handIn(root, reader.signal)))
  const { sites: newest } = await reader.store.records(params.name, reader.signal)
  const sites = first.sites.map((site) => {
    const record = newest.find(({ root }) => root.site === site.peerId)
    const isHandedIn = results[waiting.indexOf(site)]?.status === 'fulfilled' && record && record.cid !== site.cid
    return isHandedIn ? { ...site, ...record, open: NO_TABLE } : site
  })
  return { ...first, sites }
}

export function expiredText(site: string, lastUs: number): string {
  return `readings of ${site} up to ${timeText(Math.ceil(lastUs / 1000))} have expired`
}

export function partial(missing: readonly string[], hint: string | Advice): CodedError {
  const more = missing.length > 3 ? `; and ${missing.length - 3} more` : ''
  return new CodedError('E_READINGS_PARTIAL', `the span is not complete: ${missing.slice(0, 3).join('; ')}${more}`, {
    hint,
  })
}
