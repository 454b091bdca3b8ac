import { CodedError, codeOf, isCase, messageOf } from '../../../../protocols/shared/errors.ts'
import { memberId } from '../../../../protocols/shared/peer-id.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { knownCells } from '../../../mesh/membership/index.ts'
import { LAST_US } from '../../../../protocols/readings/limits.ts'
import { namedNow } from './past/sites.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Calls } from './calls.ts'
import { amendmentsCodec, amendmentsIn, withoutErased, type Amendments, type Erasure } from './format/amendments.ts'
import { areReadings, fromBytes, NO_READINGS, ordered, spanOf, within, without, type Span } from './format/columns.ts'
import { hasSeries, touched } from './format/series-entry.ts'
import { countOf, endsOf, mapped, tableFromBytes, tableOf, type IsWanted, type Table } from './format/table.ts'
import { merged, type Run, type SeriesRun } from './format/merge.ts'
import { recordKey, type Root } from './format/root.ts'
import { entriesIn, indexCodec, isBlockOf, isSegment, type Entry, type SegmentEntry } from './format/tree.ts'
import { readTable } from './segments.ts'
import { checkedRoot } from './signed-root.ts'
import type { Found, Named, ReadChoice, ReadingsStore, SiteRecord, SiteView, View } from './types.ts'

const CACHED_BYTES = 2_097_152
const CALLS_AT_ONCE = 16

/** A site's answer to `open`, or the code of its failure. */
interface Open {
  readonly table?: Table
  readonly code?: string
}

/** Reads the records of all cells. */
export class Reader implements Omit<ReadingsStore, 'import'> {
  readonly #node: NodeContext
  readonly #calls: Calls
  /** Roots and blocks of indexes, the least recently used first. */
  readonly #cache = new Map<string, Uint8Array>()
  #cachedBytes = 0
  /** The panels of a dashboard share one hand-in of a site that has returned. */
  readonly #returns = new Map<string, Promise<unknown>>()

  constructor(node: NodeContext, calls: Calls) {
    this.#node = node
    this.#calls = calls
  }

  async records(name: string | undefined, signal: AbortSignal): Promise<Found<SiteRecord>> {
    const cells = new Set([this.#node.membership.self.cell, ...knownCells(this.#node)])
    const [sites, silent, turns] = [[] as SiteRecord[], new Set<string>(), new Semaphore(CALLS_AT_ONCE)]
    const lacking = new Set<string>()
    const fail = (cell: string, error: unknown): void => {
      signal.throwIfAborted()
      if (!this.#isAdmitted(cell)) return
      if (codeOf(error) === 'E_FORBIDDEN') throw error
      silent.add(cell)
      if (codeOf(error) === 'E_CONTENT_NOT_FOUND') lacking.add(cell)
    }
    const ask = async (cell: string): Promise<void> => {
      // The name of a signal is private too, so another cell is asked only for those that it has named.
      const isOwn = cell === this.#node.membership.self.cell
      if (!isOwn && name !== undefined && !(await this.#calls.cell(cell, { op: 'signals' }, signal)).includes(name))
        return
      const { cids, isStale } = await this.#calls.cell(cell, { op: 'roots', signal: name ?? null }, signal)
      if (isStale && this.#isAdmitted(cell)) silent.add(cell)
      const add = async (cid: string): Promise<void> => {
        const record = await this.#record(cell, cid, signal)
        if ((name ?? record.root.signal) === record.root.signal) sites.push(record)
      }
      await Promise.all(cids.map((cid) => turns.run(() => add(cid), signal).catch((error) => fail(cell, error))))
    }
    await Promise.all([...cells].map((cell) => ask(cell).catch((error) => fail(cell, error))))
    const orderOf = ({ root }: SiteRecord): string => `${root.signal} ${root.siteName} ${root.site}`
    sites.sort((a, b) => (orderOf(a) < orderOf(b) ? -1 : 1))
    return { sites, silentCells: [...silent].sort(), lackingCells: [...lacking] }
  }

  /** The readings of a cell that is no operator yet are read if it answers, but nobody misses them. */
  #isAdmitted(cell: string): boolean {
    const { membership, chain } = this.#node
    return cell === membership.self.cell || chain.state.operators.some((operator) => operator.cell === cell)
  }

  /** @param listed - the CID of a root, or of the amendments that name it */
  async #record(cell: string, listed: string, signal: AbortSignal): Promise<SiteRecord> {
    const amendments = amendmentsIn(await this.block(cell, listed, signal))
    const cid = amendments?.root ?? listed
    const root = await this.root(cell, cid, signal)
    const renamed = this.#node.membership.names.of({ peerId: root.site, cell })
    return {
      cid,
      root: { ...root, entries: (amendments ?? root).entries },
      ...(amendments && { amendments: { ...amendments, cid: listed } }),
      ...(renamed && { renamed }),
    }
  }

  async view(name: string, span: Span, signal: AbortSignal, isWanted = (_site: Named) => true): Promise<View> {
    const [opens, turns] = [new Map<string, Open>(), new Semaphore(CALLS_AT_ONCE)]
    const { membership } = this.#node
    // A site acknowledges readings before it has a record, so the sites that gossip the signal are asked too.
    const heard = this.#node
      .sitesOfSignal(name)
      .flatMap((peerId) => (peerId === membership.self.peerId ? membership.self : membership.member(peerId)) ?? [])
      .map(({ peerId, name: siteName, cell }) => ({ site: peerId, siteName, cell }))
      .filter(isWanted)
    const { sites: before, silentCells } = await this.records(name, signal)
    const recorded = before.map(namedNow).filter(isWanted)
    const opOf = (site: string) =>
      before.some(({ root }) => root.site === site && root.v > 1) ? 'open-series' : 'open'
    const asked = new Set([...recorded, ...heard].map(({ site }) => site))
    const erasing = before.filter((one) => pendingOf(one).length > 0 && !silentCells.includes(one.root.cell))
    const ask = async (site: string): Promise<void> => {
      const open = async () => opens.set(site, await this.#open(opOf(site), name, site, span, signal))
      await open()
      if (opens.get(site)!.table === undefined || !erasing.some(({ root }) => root.site === site)) return
      // The site is back. Only it can tell which of its readings are newer than the erasure.
      await this.#handInOnce(name, site, signal)
      await open()
    }
    await Promise.all([...asked].map((site) => turns.run(() => ask(site), signal)))
    const found = await this.records(name, signal)
    const sites: SiteView[] = []
    for (const site of found.sites.filter((one) => isWanted(namedNow(one)))) {
      const { table, code = 'E_PEER_UNREACHABLE' } = opens.get(site.root.site) ?? {}
      const shown = table && withoutErased(table, pendingOf(site))
      // A pending erasure may hide corrections.
      const isHiding = shown !== undefined && countOf(shown) < countOf(table!)
      const open = shown && (await this.#unknownTo(site.root, shown, signal))
      sites.push({ ...site, open, isBehind: table === undefined ? code !== 'E_PEER_UNREACHABLE' : isHiding })
      opens.delete(site.root.site)
    }
    const hasReadings = ({ table, code }: Open = {}): boolean => Boolean(table?.size) || code === 'E_READINGS_PARTIAL'
    const waiting = heard
      .filter(
        ({ site, cell }) => this.#isAdmitted(cell) && !found.silentCells.includes(cell) && hasReadings(opens.get(site)),
      )
      .map(({ siteName }) => siteName)
    return { ...found, sites, waiting }
  }

  async root(cell: string, cid: string, signal: AbortSignal): Promise<Root> {
    // A cell that was restored as a new mesh still has the readings of its old sites.
    return checkedRoot(await this.block(cell, cid, signal), undefined, cell)
  }

  async amendments(cell: string, cid: string | undefined, signal: AbortSignal): Promise<Amendments | undefined> {
    return cid === undefined ? undefined : amendmentsCodec.decode(await this.block(cell, cid, signal))
  }

  async block(cell: string, cid: string, signal: AbortSignal): Promise<Uint8Array> {
    const cached = this.#cache.get(cid)
    const bytes = cached ?? (await this.#calls.cell(cell, { op: 'block', cid }, signal))
    if (cached === undefined && !isBlockOf(cid, bytes))
      throw new CodedError('E_READINGS_INVALID', `the cell ${cell} sent bytes that do not match ${cid}`)
    if (!cid.startsWith('bafk')) this.remember(cid, bytes)
    return bytes
  }

  remember(cid: string, bytes: Uint8Array): void {
    if (!this.#cache.delete(cid)) this.#cachedBytes += bytes.length
    this.#cache.set(cid, new Uint8Array(bytes))
    for (const [oldest, { length }] of this.#cache) {
      if (this.#cachedBytes <= CACHED_BYTES) break
      this.#cache.delete(oldest)
      this.#cachedBytes -= length
    }
  }

  async entries(cell: string, cid: string, signal: AbortSignal): Promise<readonly Entry[]> {
    return indexCodec.decode(await this.block(cell, cid, signal)).entries
  }

  async table(cell: string, cid: string, signal: AbortSignal, isWanted?: IsWanted): Promise<Table> {
    return readTable(await this.block(cell, cid, signal), isWanted)
  }

  async *read(site: SiteView, span: Span, signal: AbortSignal, choice: ReadChoice = {}): AsyncGenerator<SeriesRun> {
    const [{ root }, { isWanted = () => true, nowMs = this.#node.clock.now() }] = [site, choice]
    const open = mapped(site.open ?? new Map(), (columns, series) => (isWanted(series) ? columns : undefined))
    const runs: Run[] = open.size > 0 ? [{ firstUs: endsOf(open).firstUs, load: () => open }] : []
    const loader = (cid: string) => async () =>
      withoutErased(await this.table(root.cell, cid, signal, isWanted), pendingOf(site))
    for await (const entry of this.segmentsIn(root, span, signal))
      if (entry.expiresMs > nowMs && hasSeries(entry, isWanted))
        runs.push({ firstUs: entry.firstUs, isImported: entry.isImported, load: loader(entry.cid) })
    yield* merged(runs, span)
  }

  async *segmentsIn(
    { cell, entries }: Pick<Root, 'cell' | 'entries'>,
    span: Span,
    signal: AbortSignal,
  ): AsyncGenerator<SegmentEntry> {
    for await (const entry of entriesIn(entries, span, (cid) => this.entries(cell, cid, signal)))
      if (isSegment(entry)) yield entry
  }

  /** Returns those of the ordered readings that no segment of a record holds at this time. */
  async #unknownTo(root: Root, table: Table, signal: AbortSignal): Promise<Table> {
    if (table.size === 0) return table
    let rest = table
    for await (const entry of this.segmentsIn(root, spanOf(endsOf(table)), signal)) {
      const shared = touched(entry, rest)
      if (shared.size === 0 || entry.expiresMs <= this.#node.clock.now()) continue
      const known = await this.table(root.cell, entry.cid, signal, (series) => shared.has(series))
      rest = mapped(rest, (columns, series) => without(columns, known.get(series) ?? NO_READINGS))
    }
    return rest
  }

  async handIn({ signal: name, site }: Pick<Root, 'signal' | 'site'>, signal: AbortSignal): Promise<void> {
    await this.#calls.peer(memberId(site), { op: 'hand-in', signal: name }, signal)
  }

  #handInOnce(name: string, site: string, signal: AbortSignal): Promise<unknown> {
    const key = recordKey(name, site)
    const end = (): boolean => this.#returns.delete(key)
    return this.#returns.getOrInsertComputed(key, () => this.handIn({ signal: name, site }, signal).then(end, end))
  }

  async #open(op: 'open' | 'open-series', name: string, site: string, span: Span, signal: AbortSignal): Promise<Open> {
    const whole = (timeUs: number): number => Math.min(Math.max(0, Math.ceil(timeUs)), LAST_US + 1)
    const request = { op, signal: name, fromUs: whole(span.fromUs), toUs: whole(span.toUs) } as const
    try {
      const bytes = await this.#calls.peer<typeof op>(memberId(site), request, signal)
      const table = op === 'open' ? tableOf(fromBytes(bytes)) : tableFromBytes([bytes])
      if (!table.values().every(areReadings)) return { code: 'E_READINGS_INVALID' }
      return { table: mapped(table, (columns) => within(ordered(columns), span)) }
    } catch (error) {
      signal.throwIfAborted()
      this.#node.log.forComponent('kairos:readings').debug('a site did not answer', { site, reason: messageOf(error) })
      // A site that has begun to answer is not away, and may have readings.
      return { code: isCase(error, 'broken-off') ? 'E_TIMEOUT' : codeOf(error) }
    }
  }
}

function pendingOf({ amendments }: SiteRecord): Erasure[] {
  return amendments?.erasures.filter(({ isPending }) => isPending) ?? []
}
