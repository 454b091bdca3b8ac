import { CID } from 'multiformats/cid'
import { seats, sleeps, type AgreedPin } from '../../../consensus/cell-state/index.ts'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import type { Asker } from '../../base/http/caller.ts'
import { forReader } from './claims/readers.ts'
import type { PinFilter, PinPage } from './routes.ts'
import type { PinStatus, PinStatusDocument, PinStatusListDocument, PinCopy } from './schemas.ts'
import type { AgreedPins } from './pinset.ts'
import type { PinMesh, PinCell, Proofs } from './ports.ts'
import type { LocalPins } from '../content/index.ts'
import { namesOfPin, timeOf } from './documents.ts'
import { reasonOf, type Tracker } from './tracker/index.ts'
import { ASK_MS, askHolder, MAX_ASKED_CIDS, type HolderAnswer, type ObservedCopy } from './holders.ts'
import type { Observing } from './types.ts'
import { copiesOf } from './copies/hosted.ts'
import { totalOf } from './copies/total-text.ts'

/** A filter looks at so many pins in one step, and answers with a short page only after this long. */
const FILTER_STEP = MAX_ASKED_CIDS
const MAX_SEARCH_MS = 15_000
/** The pages that continue a list within this time do not wait again for a holder that was silent. */
const SILENCE_KEPT_MS = 20_000
/** A member that has only lost its connection is back within this time. */
const AWAY_AFTER_MS = 3_000

export interface StatusPagesInit {
  mesh: Pick<PinMesh, 'self' | 'peerIdOf'>
  /** Waits for all that the cell has agreed on before. */
  agreed: Pick<AgreedPins, 'pin' | 'page'>
  /** As far as this node has applied it: questions about this node alone, also from others, cost the cell nothing. */
  applied: Pick<AgreedPins, 'pin' | 'page'>
  observer: Pick<Observer, 'status' | 'statuses'>
}

export type StatusFilter = PinFilter & { statuses?: readonly PinStatus[] }

/** The status of one pin, or of a page of them. */
export class StatusPages {
  readonly #init: StatusPagesInit

  constructor(init: StatusPagesInit) {
    this.#init = init
  }

  async status(path: string, options: Observing, asker: Asker): Promise<PinStatusDocument> {
    const { agreed, applied, observer } = this.#init
    return observer.status(await (options.local ? applied : agreed).pin(path, asker), options, asker.signal)
  }

  async statuses(
    { statuses, ...given }: StatusFilter,
    { local, waitMs = ASK_MS, ...page }: PinPage & Omit<Observing, 'isContinued'>,
    asker: Asker,
  ): Promise<PinStatusListDocument> {
    const isHere = local || given.local === true
    const filter = isHere ? this.#here(given) : given
    if (filter === undefined) return { statuses: [], next: null }
    const { agreed, applied, observer } = this.#init
    const [seen, endsAt] = [[] as PinStatusDocument[], performance.now() + MAX_SEARCH_MS]
    const limit = statuses === undefined ? page.limit : Math.max(page.limit, FILTER_STEP)
    for (let { after } = page; ;) {
      const step = { ...page, limit, ...(after !== undefined && { after }) }
      const { found, cursors, next } = await (local ? applied : agreed).page(forReader(filter, asker.caller), step)
      const documents = await observer.statuses(
        found,
        { local, waitMs, isContinued: after !== undefined },
        asker.signal,
      )
      for (const [at, document] of documents.entries()) {
        if (!isOneOf(document, statuses)) continue
        if (seen.length === page.limit) return { statuses: seen, next: cursors[at - 1] ?? after! }
        seen.push(document)
      }
      if (next === null || seen.length === page.limit || performance.now() > endsAt) return { statuses: seen, next }
      asker.signal.throwIfAborted()
      after = next
    }
  }

  /** @returns undefined where another node's pins were asked for */
  #here({ local: _local, ...filter }: PinFilter): PinFilter | undefined {
    const { self, peerIdOf } = this.#init.mesh
    const isOther = filter.allocatedTo !== undefined && peerIdOf(filter.allocatedTo) !== self
    return isOther ? undefined : { ...filter, allocatedTo: self }
  }
}

function isOneOf({ copies }: PinStatusDocument, wanted: readonly PinStatus[] | undefined): boolean {
  return wanted === undefined || copies.some(({ status }) => wanted.includes(status))
}

export interface ObserverInit {
  cell: Pick<PinCell, 'tree'>
  mesh: PinMesh
  local: Pick<LocalPins, 'get'>
  tracker: Pick<Tracker, 'statusOf'>
  /** Whether pins may be waiting for room in the tracker. */
  hasBacklog?: () => boolean
  proofs: Proofs
  /** The machine's time, Unix milliseconds. */
  system?: () => number
}

/** Finds out which copies of a pin there are, here and at the other nodes that are to hold one. */
export class Observer {
  #absentSinceMs = new Map<string, number>()
  readonly #init: ObserverInit
  /** The holders that did not answer their last question. Lists run side by side, so none of them clears this. */
  readonly #silences = new Map<string, { error: unknown; waitMs: number; untilMs: number }>()

  constructor(init: ObserverInit) {
    this.#init = init
  }

  async status(pin: AgreedPin, options: Observing, signal: AbortSignal): Promise<PinStatusDocument> {
    return (await this.statuses([pin], options, signal))[0]!
  }

  /** Asks each holder once about all of its pins. */
  async statuses(found: readonly AgreedPin[], options: Observing, signal: AbortSignal): Promise<PinStatusDocument[]> {
    const [{ cell, mesh }, { local }] = [this.#init, options]
    const holdersOf = ({ allocations }: AgreedPin) => allocations.filter((peerId) => !local || peerId === mesh.self)
    const copies = found.flatMap((pin) => holdersOf(pin).map((peerId) => ({ peerId, cid: pin.cid })))
    const answers = new Map<string, Map<string, HolderAnswer>>()
    const asked = [...Map.groupBy(copies, ({ peerId }) => peerId)].map(async ([peerId, held]) => {
      // A member that sleeps is not dialled.
      if (peerId === mesh.self || (sleeps(cell.tree, peerId) && !mesh.isConnected(peerId))) return
      const cids = held.map(({ cid }) => cid)
      answers.set(peerId, await this.#ask(peerId, cids, options, signal))
    })
    await Promise.all(asked)
    const documentOf = async (pin: AgreedPin): Promise<PinStatusDocument> => {
      const seen = holdersOf(pin).map((peerId) => this.#copy(pin, peerId, answers.get(peerId)?.get(pin.cid)))
      return this.#document(pin, await Promise.all(seen), local)
    }
    return Promise.all(found.map(documentOf))
  }

  async #ask(peerId: string, cids: string[], { isContinued, waitMs = ASK_MS }: Observing, signal: AbortSignal) {
    const last = isContinued ? this.#silences.get(peerId) : undefined
    const isKnown = last !== undefined && last.waitMs >= waitMs && last.untilMs > performance.now()
    const silent = new Map(isKnown ? [[peerId, last.error]] : [])
    const said = await askHolder({ mesh: this.#init.mesh, peerId, silent, waitMs, signal }, cids)
    if (!silent.has(peerId)) this.#silences.delete(peerId)
    else if (!isKnown)
      this.#silences.set(peerId, { error: silent.get(peerId), waitMs, untilMs: performance.now() + SILENCE_KEPT_MS })
    return said
  }

  async #copy(pin: AgreedPin, peerId: string, said: HolderAnswer | undefined): Promise<PinCopy> {
    const { mesh, proofs } = this.#init
    const proven = proofs.provenAt(pin.cid, peerId)
    const mark = sleeps(this.#init.cell.tree, peerId) && { sleeps: true as const }
    const copy = peerId === mesh.self ? await this.#own(pin) : this.#ofOther(peerId, said)
    const isBad = copy.status === 'pinned' && proofs.badCopies(pin.cid).includes(peerId)
    const shown = isBad ? { ...copy, status: 'pin_error' as const, reason: UNPROVEN } : copy
    return {
      ...shown,
      ...mark,
      peerId,
      name: mesh.nameOf(peerId),
      proven: proven === undefined ? null : timeOf(proven),
    }
  }

  async #own({ cid }: AgreedPin): Promise<ObservedCopy> {
    const tracked = this.#init.tracker.statusOf(cid)
    if (tracked !== undefined) return { ...tracked, since: timeOf(tracked.since) }
    const held = await this.#init.local.get(CID.parse(cid))
    const since = timeOf(held?.since ?? (this.#init.system ?? machineTime)())
    const rest = { attempts: 0, since, progress: null }
    if (held === undefined && this.#init.hasBacklog?.() === true) return { ...rest, status: 'pin_queued', reason: null }
    if (held === undefined) return { ...rest, status: 'unexpectedly_unpinned', reason: LOST }
    if (held.state === 'pinned') return { ...rest, status: 'pinned', reason: null, bytes: held.bytes }
    if (held.state === 'pinning' || held.error === undefined) return { ...rest, status: 'pin_queued', reason: null }
    const { code, message } = held.error
    return { ...rest, status: 'pin_error', reason: reasonOf(new CodedError(code, message)) }
  }

  /** The silence of a member that sleeps is no error. @param said - undefined if the holder was not asked */
  #ofOther(peerId: string, said: HolderAnswer | undefined): ObservedCopy {
    if (said?.copy !== undefined) return said.copy
    const { cell, system = machineTime } = this.#init
    if (said !== undefined && !('failure' in said)) return unseen('it does not know of the pin yet', system())
    if (said === undefined || sleeps(cell.tree, peerId))
      return { ...unseen('it sleeps, and fetches what it lacks when it is back', system()), status: 'remote' }
    const isAway = performance.now() - (this.#absentSinceMs.get(peerId) ?? Infinity) >= AWAY_AFTER_MS
    return { ...unseen(messageOf(said.failure), system()), status: 'cluster_error', ...(isAway && { isAway }) }
  }

  /** Notes since when each member has not been connected. */
  noteAbsences(): void {
    const { cell, mesh } = this.#init
    const absent = seats(cell.tree).filter(({ peerId }) => peerId !== mesh.self && !mesh.isConnected(peerId))
    this.#absentSinceMs = new Map(
      absent.map(({ peerId }) => [peerId, this.#absentSinceMs.get(peerId) ?? performance.now()]),
    )
  }

  #document(pin: AgreedPin, copies: PinCopy[], isLocal: boolean): PinStatusDocument {
    const domains = new Map(seats(this.#init.cell.tree).map(({ peerId, domain }) => [peerId, domain]))
    const whole = copies.filter(({ status }) => status === 'pinned')
    // Nobody may delete or acknowledge anything because a member that sleeps has the only copy.
    const pinned = (isLocal || whole.some((copy) => !copy.sleeps) ? whole : []).map(
      ({ peerId }) => domains.get(peerId) ?? peerId,
    )
    const hosts = copiesOf(this.#init.cell.tree, pin.cid)
    const { fileName } = namesOfPin(this.#init.cell.tree, pin)
    return {
      cid: pin.cid,
      name: pin.name,
      ...(fileName !== undefined && { fileName }),
      replicationMin: pin.min,
      replicationMax: pin.max,
      pinned: new Set(pinned).size,
      copies,
      ...(hosts.length > 0 && { hosts }),
      ...(hosts.length > 0 && !isLocal && { total: totalOf({ copies, hosts }) }),
    }
  }
}

const LOST: PinCopy['reason'] = { code: 'storage', message: 'this node is to hold it and does not' }
const UNPROVEN: PinCopy['reason'] = {
  code: 'proof_failed',
  message: 'it reports that it has the content, but failed the audit',
}

function unseen(message: string, now: number): ObservedCopy {
  const reason = { code: 'unreachable' as const, message }
  return { status: 'pin_queued', reason, attempts: 0, since: timeOf(now), progress: null }
}
