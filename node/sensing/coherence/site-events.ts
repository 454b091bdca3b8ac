import { isDeepStrictEqual } from 'node:util'
import { convertToHertz } from '../../../consensus/chain/events.ts'
import { hasSensors, hasSite } from '../../../consensus/chain/headline.ts'
import { MAX_OMEGA } from '../../../consensus/chain/limits.ts'
import { nominalHzOf } from '../../../consensus/chain/reference.ts'
import { isSummary, sitesIn, summariesIn, type SignedSummary } from '../../../consensus/chain/summaries/summary.ts'
import type { AgreedEvent, EpochBlock, SiteEvent } from '../../../consensus/chain/types.ts'
import { reportIn } from '../../../protocols/phase/index.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import { unlessAborted } from '../../../protocols/shared/unless-aborted.ts'
import type { EarlyContext } from '../../base/host/node-context.ts'
import type { ReportProofs } from '../../mesh/chain/index.ts'
import { MAX_EVENTS, SAME_TIME_MS, type ListedEvent } from './signed-events.ts'

const RANGE = { gt: 'site-event/', lt: 'site-event0' }
/** A node asks for at most this many reports of one epoch, and for none while more epochs than that are waiting. */
const MAX_ASKED = 32
/** The event of a site that has stopped reporting counts as present for this long. */
const SILENT_MS = 3_600_000

/** An event that one site has signed. No other site confirms it. */
export interface SiteClaim {
  readonly cell: string
  /** Absent if this node has only the cell's summary, which does not say whose event it is. */
  readonly site?: { readonly peerId: string; readonly name: string }
  readonly event: AgreedEvent
}

export type ListedSiteEvent = SiteClaim & ListedEvent
type Node = Pick<EarlyContext, 'chain' | 'store' | 'log' | 'membership' | 'network'>
type Signed = { readonly omega?: number | undefined; readonly event?: SiteEvent | undefined }

/** Lists the events that single sites have signed in the epochs that this node has followed. */
export class SiteEvents {
  /** Whether an epoch has come without its reports, as large epochs do on a light node. */
  isPartial = false
  readonly #node: Node
  readonly #proofs: Pick<ReportProofs, 'find'>
  readonly #nameSignal: () => string | undefined
  readonly #stopping = new AbortController()
  readonly #unsubscribe: () => void
  /** The events that are still reported, by site. */
  readonly #present = new Map<string, SiteClaim & { height: number; timeMs: number }>()
  /** The claims behind each cell's last summary, so that an unchanged event is not asked for again. */
  readonly #resolved = new Map<string, { steps: SignedSummary['event']; claims: SiteClaim[] }>()
  /** The newest entry of each site. It is read from the store when a site first reports an event. */
  #newest: Map<string, ListedSiteEvent> | undefined
  #count = 0
  #waiting = 0
  #writing: Promise<void> = Promise.resolve()

  constructor(node: Node, proofs: Pick<ReportProofs, 'find'>, nameSignal: () => string | undefined) {
    const { startHeight, state } = node.chain
    this.#node = node
    this.#proofs = proofs
    this.#nameSignal = nameSignal
    if (state.reference?.used === 'mesh') this.#enqueue(() => this.#catchUp(startHeight, state.height))
    this.#unsubscribe = node.chain.onFinal(({ block }) => {
      if (block.header.reference?.used === 'mesh' && hasSensors(block.header)) this.#enqueue(() => this.#follow(block))
      else this.#present.clear()
    })
  }

  get present(): (SiteClaim & { height: number })[] {
    return [...this.#present.values()]
  }

  /** Yields the newest event first. */
  async *list(): AsyncGenerator<ListedSiteEvent> {
    for await (const [, value] of this.#node.store('phase').entries({ ...RANGE, limit: MAX_EVENTS, reverse: true }))
      yield JSON.parse(Buffer.from(value).toString()) as ListedSiteEvent
  }

  /** Resolves when the epochs so far have been read. */
  settle(): Promise<void> {
    return this.#writing
  }

  stop(): Promise<void> {
    this.#unsubscribe()
    this.#stopping.abort()
    return this.#writing
  }

  #enqueue(work: () => Promise<void>): void {
    const log = (error: unknown): void =>
      this.#node.log
        .forComponent('kairos:phase')
        .warn('the event of a site was not listed', { reason: messageOf(error) })
    this.#waiting += 1
    this.#writing = this.#writing
      .then(work)
      .catch(log)
      .finally(() => (this.#waiting -= 1))
  }

  /** Reads the epochs that the chain has fetched while the node was starting, and the one before them. */
  async #catchUp(from: number, to: number): Promise<void> {
    const { chain, membership, network } = this.#node
    if (membership.self.role !== 'full' && network.isLarge) return
    let first = to + 1
    while (first > Math.max(1, from) && (await chain.findHeader(first - 1))?.reference?.used === 'mesh') first -= 1
    for (let height = first; height <= to && !this.#stopping.signal.aborted; height++)
      await this.#follow((await chain.wholeEpoch(height)).block)
  }

  async #follow({ header: { mesh, height, time: timeMs, decision, headline }, reports }: EpochBlock): Promise<void> {
    this.isPartial ||= reports.length === 0 && decision.reportingWeight > 0
    const single = reports.filter((bytes) => !isSummary(bytes)).map(reportIn)
    const summaries = summariesIn(mesh, reports)
    const claims = single.flatMap((report) => this.#readClaim(report, report.author))
    const budget = { left: this.#waiting > MAX_ASKED ? 0 : MAX_ASKED }
    for (const summary of summaries) claims.push(...(await this.#resolve(summary, budget)))
    if (claims.length + this.#present.size === 0) return
    const heard = new Set([...single, ...summaries.flatMap(({ names }) => names)].map(({ author }) => peerIdOf(author)))
    for (const [key, { site, cell, timeMs: seenMs }] of this.#present) {
      const isCellHeard = summaries.some((one) => one.cell === cell && (site === undefined || one.names.length === 0))
      // A site that has been removed is no longer missed in the summary of its cell, or its cell has no site left.
      const operator = headline && this.#node.chain.state.operators.find((one) => one.cell === cell)
      const isRemoved =
        summaries.some((one) => one.cell === cell && one.size === one.sites) || (operator && !hasSite(operator))
      if (heard.has(key) || isCellHeard || isRemoved || Math.abs(timeMs - seenMs) > SILENT_MS) this.#present.delete(key)
    }
    for (const claim of claims) this.#present.set(makeSiteKey(claim), { ...claim, height, timeMs })
    for (const claim of claims) await this.#note({ ...claim, height, timeMs, signal: this.#nameSignal() })
  }

  #readClaim({ event, omega = 0 }: Signed, author: Uint8Array | undefined, cell?: string): SiteClaim[] {
    // A report may name any ω, and an infinite frequency could not be stored.
    if (event === undefined || omega > MAX_OMEGA) return []
    const peerId = author && peerIdOf(author)
    const member = peerId === undefined ? undefined : this.#node.membership.recall(peerId)
    const site = peerId !== undefined && { site: { peerId, name: member?.name ?? peerId } }
    return [{ cell: cell ?? member?.cell ?? '', ...site, event: convertToHertz(event, nominalHzOf(omega)) }]
  }

  /** A summary has the events of its sites without their authors, so the signed reports behind it are fetched. */
  async #resolve(summary: SignedSummary, budget: { left: number }): Promise<SiteClaim[]> {
    const { cell, event: steps } = summary
    const known = this.#resolved.get(cell)
    if (known !== undefined && isDeepStrictEqual(known.steps, steps)) return known.claims
    this.#resolved.delete(cell)
    const sites = steps === undefined ? [] : sitesIn(summary)
    const ranked = sites.filter(({ event }) => event !== undefined)
    if (sites.length <= 1) return sites.flatMap((site) => this.#readClaim(site, site.author, cell))
    const { membership, network } = this.#node
    // An excursion of the whole grid must not make every node of a large mesh ask every cell.
    const isWanted = !network.isLarge || cell === membership.self.cell || ranked[0]?.event!.voltageLostMs !== undefined
    const claims: SiteClaim[] = []
    for (const { author } of isWanted ? sites.toSorted((a, b) => a.t[0] - b.t[0]) : []) {
      if (author === undefined || claims.length >= ranked.length || budget.left-- <= 0) continue
      const found = await unlessAborted(this.#proofs.find([summary], author), this.#stopping.signal).catch(() => null)
      if (found === null) break
      if (found !== undefined) claims.push(...this.#readClaim(reportIn(found.report), author, cell))
    }
    if (claims.length >= ranked.length) this.#resolved.set(cell, { steps, claims })
    if (claims.length >= ranked.length || this.#stopping.signal.aborted) return claims
    // The first rank has the boldest values, and the last rank has an end only if all events have ended.
    const [{ endMs: _, ...boldest }, { endMs }] = [ranked[0]!.event!, ranked.at(-1)!.event!]
    const event = { ...boldest, ...(endMs !== undefined && { endMs }) }
    return [...claims, ...this.#readClaim({ omega: ranked[0]!.omega, event }, undefined, cell)]
  }

  /** A site repeats its event with all its extremes, so the latest epoch that changes the event is its best proof. */
  async #note(signed: Omit<ListedSiteEvent, 'number'>): Promise<void> {
    const newest = (this.#newest ??= await this.#readNewest())
    const last = newest.get(makeSiteKey(signed))
    if (last !== undefined && signed.height <= last.height && signed.timeMs <= last.timeMs) return
    const isKept = last !== undefined && last.number > this.#count - MAX_EVENTS
    const isSame = isKept && Math.abs(signed.event.startMs - last.event.startMs) <= SAME_TIME_MS
    if (isSame && isDeepStrictEqual(signed.event, last.event)) return
    const listed = { ...signed, number: isSame ? last.number : ++this.#count }
    newest.set(makeSiteKey(signed), listed)
    await this.#node.store('phase').batch(
      [
        { type: 'put', key: makeKey(listed.number), value: Buffer.from(JSON.stringify(listed)) },
        { type: 'del', key: makeKey(Math.max(0, listed.number - MAX_EVENTS)) },
      ],
      { sync: !isSame || signed.event.endMs !== undefined },
    )
  }

  async #readNewest(): Promise<Map<string, ListedSiteEvent>> {
    const all = await Array.fromAsync(this.list())
    this.#count = all[0]?.number ?? 0
    return new Map(all.toReversed().map((listed) => [makeSiteKey(listed), listed]))
  }
}

function makeSiteKey({ site, cell }: SiteClaim): string {
  return site?.peerId ?? `cell ${cell}`
}

function makeKey(number: number): string {
  return `site-event/${String(number).padStart(12, '0')}`
}
