import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { memberId } from '../../../protocols/shared/peer-id.ts'
import { Semaphore } from '../../../protocols/shared/semaphore.ts'
import { knownCells } from '../../mesh/membership/index.ts'
import { LAST_US } from '../../../protocols/readings/limits.ts'
import { namedNow } from './past/sites.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Calls } from './calls.ts'
import { areReadings, fromBytes, ordered, within, without, type Columns, type Span } from './format/columns.ts'
import { merged, type Run } from './format/merge.ts'
import type { Root } from './format/root.ts'
import { entriesIn, indexCodec, isBlockOf, isSegment, type Entry, type SegmentEntry } from './format/tree.ts'
import { readSegment } from './segments.ts'
import { checkedRoot } from './signed-root.ts'
import type { Found, Named, ReadingsStore, SiteRecord, SiteView, View } from './types.ts'

const CACHED_BYTES = 2_097_152
const CALLS_AT_ONCE = 16

/** A site's answer to `open`, or the code of its failure. */
interface Open {
  readonly columns?: Columns
  readonly code?: string
}

/** Reads the records of all cells. */
export class Reader implements Omit<ReadingsStore, 'import'> {
  readonly #node: NodeContext
  readonly #calls: Calls
  /** Roots and blocks of indexes, the least recently used first. */
  readonly #cache = new Map<string, Uint8Array>()
  #cachedBytes = 0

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
      if (codeOf(error) === 'E_FORBIDDEN') throw error
      // A cell agrees on no record until all of its full nodes know the command.
      if (codeOf(error) !== 'E_MEMBER_OUTDATED') silent.add(cell)
      if (codeOf(error) === 'E_CONTENT_NOT_FOUND') lacking.add(cell)
    }
    const ask = async (cell: string): Promise<void> => {
      const { cids, isStale } = await this.#calls.cell(cell, { op: 'roots', signal: name ?? null }, signal)
      if (isStale) silent.add(cell)
      const add = async (cid: string): Promise<void> => {
        const root = await this.root(cell, cid, signal)
        const renamed = this.#node.membership.names.of({ peerId: root.site, cell })
        if ((name ?? root.signal) === root.signal) sites.push({ cid, root, ...(renamed && { renamed }) })
      }
      await Promise.all(cids.map((cid) => turns.run(() => add(cid), signal).catch((error) => fail(cell, error))))
    }
    await Promise.all([...cells].map((cell) => ask(cell).catch((error) => fail(cell, error))))
    const orderOf = ({ root }: SiteRecord): string => `${root.signal} ${root.siteName} ${root.site}`
    sites.sort((a, b) => (orderOf(a) < orderOf(b) ? -1 : 1))
    return { sites, silentCells: [...silent].sort(), lackingCells: [...lacking] }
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
    const recorded = (await this.records(name, signal)).sites.map(namedNow).filter(isWanted)
    const asked = new Set([...recorded, ...heard].map(({ site }) => site))
    const ask = async (site: string) => opens.set(site, await this.#open(name, site, span, signal))
    await Promise.all([...asked].map((site) => turns.run(() => ask(site), signal)))
    const found = await this.records(name, signal)
    const sites: SiteView[] = []
    for (const site of found.sites.filter((one) => isWanted(namedNow(one)))) {
      const { columns, code = 'E_PEER_UNREACHABLE' } = opens.get(site.root.site) ?? {}
      const open = columns && (await this.unknownTo(site.root, columns, this.#node.clock.now(), signal))
      sites.push({ ...site, open, isBehind: code !== 'E_PEER_UNREACHABLE' })
      opens.delete(site.root.site)
    }
    const hasReadings = ({ columns, code }: Open = {}): boolean =>
      Boolean(columns?.values.length) || code === 'E_READINGS_PARTIAL'
    const waiting = heard
      .filter(({ site, cell }) => !found.silentCells.includes(cell) && hasReadings(opens.get(site)))
      .map(({ siteName }) => siteName)
    return { ...found, sites, waiting }
  }

  async root(cell: string, cid: string, signal: AbortSignal): Promise<Root> {
    // A cell that was restored as a new mesh still has the readings of its old sites.
    return checkedRoot(await this.block(cell, cid, signal), undefined, cell)
  }

  async block(cell: string, cid: string, signal: AbortSignal): Promise<Uint8Array> {
    const cached = this.#cache.get(cid)
    const bytes = cached ?? (await this.#calls.cell(cell, { op: 'block', cid }, signal))
    if (cached === undefined && !isBlockOf(cid, bytes))
      throw new CodedError('E_READINGS_INVALID', `the cell ${cell} sent other bytes than those of ${cid}`)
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

  async segment(cell: string, cid: string, signal: AbortSignal): Promise<Columns> {
    return readSegment(await this.block(cell, cid, signal))
  }

  async *read({ root, open }: SiteView, span: Span, signal: AbortSignal): AsyncGenerator<Columns> {
    const runs: Run[] = open?.values.length ? [{ firstUs: open.timesUs[0]!, load: () => open }] : []
    for await (const { cid, firstUs, expiresMs, isImported } of this.segmentsIn(root, span, signal))
      if (expiresMs > this.#node.clock.now())
        runs.push({ firstUs, isImported, load: () => this.segment(root.cell, cid, signal) })
    yield* merged(runs, span)
  }

  async *segmentsIn({ cell, entries }: Root, span: Span, signal: AbortSignal): AsyncGenerator<SegmentEntry> {
    for await (const entry of entriesIn(entries, span, (cid) => this.entries(cell, cid, signal)))
      if (isSegment(entry)) yield entry
  }

  /** Returns those of the ordered readings that no segment of a record holds at this time. */
  async unknownTo(root: Root, columns: Columns, nowMs: number, signal: AbortSignal): Promise<Columns> {
    if (columns.values.length === 0) return columns
    let rest = columns
    for await (const { cid, firstUs, lastUs, expiresMs } of this.segmentsIn(root, spanOf(columns), signal)) {
      const isTouched = within(rest, { fromUs: firstUs, toUs: lastUs + 1 }).values.length > 0
      if (isTouched && expiresMs > nowMs) rest = without(rest, await this.segment(root.cell, cid, signal))
    }
    return rest
  }

  async handIn({ signal: name, site }: Pick<Root, 'signal' | 'site'>, signal: AbortSignal): Promise<void> {
    await this.#calls.peer(memberId(site), { op: 'hand-in', signal: name }, signal)
  }

  async #open(name: string, site: string, span: Span, signal: AbortSignal): Promise<Open> {
    const whole = (timeUs: number): number => Math.min(Math.max(0, Math.ceil(timeUs)), LAST_US + 1)
    const request = { op: 'open', signal: name, fromUs: whole(span.fromUs), toUs: whole(span.toUs) } as const
    try {
      const columns = fromBytes(await this.#calls.peer(memberId(site), request, signal))
      return areReadings(columns) ? { columns: within(ordered(columns), span) } : { code: 'E_READINGS_INVALID' }
    } catch (error) {
      signal.throwIfAborted()
      this.#node.log.forComponent('kairos:readings').debug('a site did not answer', { site, reason: messageOf(error) })
      return { code: codeOf(error) }
    }
  }
}

/** The readings must be ordered, and there must be at least one. */
export function spanOf({ timesUs }: Columns): Span {
  return { fromUs: timesUs[0]!, toUs: timesUs.at(-1)! + 1 }
}
