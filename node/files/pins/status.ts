import { peerIdFromString } from '@libp2p/peer-id'
import { CID } from 'multiformats/cid'
import { z } from 'zod'
import { seats, sleeps, type AgreedPin } from '../../../consensus/cell-state/index.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import type { PinFilter, PinPage } from './routes.ts'
import {
  pinStatus,
  type PinStatus,
  type PinStatusDocument,
  type PinStatusListDocument,
  type PinCopy,
} from './schemas.ts'
import type { AgreedPins } from './pinset.ts'
import type { PinMesh, PinCell, Proofs } from './ports.ts'
import type { LocalPins } from '../content/index.ts'
import { timeOf } from './documents.ts'
import { reasonOf, type Tracker } from './tracker/index.ts'
import { parsePath } from '../../../protocols/shared/content-path.ts'
import type { PinOperations } from './types.ts'
import { copiesOf } from './copies/hosted.ts'

/** Pins that one page may go through when it asks all holders, and when it looks at this node alone. */
const MAX_ASKED = 1_000
const MAX_LOOKED_AT = 10_000
/** A node that does not answer in this time is shown as unreachable. */
const ASK_MS = 5_000
/** Pins whose holders are asked at the same time. */
const ASKED_AT_ONCE = 16
/** The default size of a page that another node requests. */
const DEFAULT_ROWS = 100
const MAX_ROWS = 1000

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

  async status(path: string, { local }: { local: boolean }, signal: AbortSignal): Promise<PinStatusDocument> {
    const { agreed, applied, observer } = this.#init
    return observer.status(await (local ? applied : agreed).pin(path, signal), { local }, signal)
  }

  async statuses(
    { statuses, ...given }: StatusFilter,
    { local, ...page }: PinPage & { local: boolean },
    signal: AbortSignal,
  ): Promise<PinStatusListDocument> {
    const isHere = local || given.local === true
    const filter = isHere ? this.#here(given) : given
    if (filter === undefined) return { statuses: [], next: null }
    const seen: PinStatusDocument[] = []
    let { after } = page
    for (let looked = 0; ;) {
      const limit = page.limit - seen.length
      const { found, next } = await this.#page(filter, { ...page, limit, ...(after !== undefined && { after }) }, local)
      const documents = await this.#init.observer.statuses(found, { local }, signal)
      seen.push(...documents.filter((document) => isOneOf(document, statuses)))
      looked += found.length
      // A short page is fine, since it says where the next one begins; an empty one would look like the end.
      const isEnough = seen.length * 2 > page.limit || looked >= (local ? MAX_LOOKED_AT : MAX_ASKED)
      if (next === null || isEnough || signal.aborted) return { statuses: seen, next }
      after = next
    }
  }

  #page(filter: PinFilter, page: PinPage, local: boolean): Promise<{ found: AgreedPin[]; next: string | null }> {
    const { agreed, applied } = this.#init
    return (local ? applied : agreed).page(filter, page)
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

/** What another node says of its copy; other fields are dropped. */
const copySchema = z.object({
  peerId: z.string().max(128),
  status: pinStatus,
  reason: z
    .object({
      code: z.string().max(32),
      message: z.string().max(1024),
      missing: z.string().max(128).optional(),
      lastBlockSecondsAgo: z.number().optional(),
    })
    .nullable(),
  attempts: z.number(),
  since: z.string().max(40),
  progress: z
    .object({
      blocks: z.number(),
      bytes: z.number(),
      totalBytes: z.number().nullable(),
      bytesPerSecond: z.number(),
    })
    .nullable(),
})
const rowSchema = z.object({ cid: z.string().max(256), copies: z.array(copySchema).max(64) })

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
  readonly #init: ObserverInit

  constructor(init: ObserverInit) {
    this.#init = init
  }

  async status(pin: AgreedPin, { local }: { local: boolean }, signal: AbortSignal): Promise<PinStatusDocument> {
    const { self } = this.#init.mesh
    const holders = local ? pin.allocations.filter((peerId) => peerId === self) : pin.allocations
    const copies = await Promise.all(holders.map((peerId) => this.#copy(pin, peerId, signal)))
    return this.#document(pin, copies, local)
  }

  /** Observes many pins, a few at a time. */
  async statuses(found: readonly AgreedPin[], options: { local: boolean }, signal: AbortSignal) {
    const documents: PinStatusDocument[] = []
    for (let at = 0; at < found.length; at += ASKED_AT_ONCE) {
      const some = found.slice(at, at + ASKED_AT_ONCE)
      documents.push(...(await Promise.all(some.map((pin) => this.status(pin, options, signal)))))
    }
    return documents
  }

  async #copy(pin: AgreedPin, peerId: string, signal: AbortSignal): Promise<PinCopy> {
    const { mesh, proofs } = this.#init
    const proven = proofs.provenAt(pin.cid, peerId)
    const mark = sleeps(this.#init.cell.tree, peerId) && { sleeps: true as const }
    const copy = peerId === mesh.self ? await this.#own(pin) : await this.#ofOther(pin.cid, peerId, signal)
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

  async #own({ cid }: AgreedPin): Promise<Seen> {
    const tracked = this.#init.tracker.statusOf(cid)
    if (tracked !== undefined) return { ...tracked, since: timeOf(tracked.since) }
    const held = await this.#init.local.get(CID.parse(cid))
    const since = timeOf(held?.since ?? (this.#init.system ?? machineTime)())
    const rest = { attempts: 0, since, progress: null }
    if (held === undefined && this.#init.hasBacklog?.() === true) return { ...rest, status: 'pin_queued', reason: null }
    if (held === undefined) return { ...rest, status: 'unexpectedly_unpinned', reason: LOST }
    if (held.state === 'pinned') return { ...rest, status: 'pinned', reason: null }
    if (held.state === 'pinning' || held.error === undefined) return { ...rest, status: 'pin_queued', reason: null }
    const { code, message } = held.error
    return { ...rest, status: 'pin_error', reason: reasonOf(new CodedError(code, message)) }
  }

  /** A member that sleeps is not dialled, and its silence is no error. */
  async #ofOther(cid: string, peerId: string, signal: AbortSignal): Promise<Seen> {
    const { cell, mesh, system = machineTime } = this.#init
    if (!sleeps(cell.tree, peerId)) return this.#asked(cid, peerId, signal)
    const seen = mesh.isConnected(peerId) ? await this.#asked(cid, peerId, signal) : undefined
    if (seen !== undefined && seen.status !== 'cluster_error') return seen
    return { ...unseen('it sleeps, and fetches what it lacks when it is back', system()), status: 'remote' }
  }

  async #asked(cid: string, peerId: string, signal: AbortSignal): Promise<Seen> {
    const { mesh, system = machineTime } = this.#init
    try {
      const until = AbortSignal.any([signal, AbortSignal.timeout(ASK_MS)])
      return (await copyAt(mesh, { cid, peerId, signal: until })) ?? unseen('it does not know of the pin yet', system())
    } catch (error) {
      signal.throwIfAborted()
      // The cell has agreed on the pin, but that node has not applied it yet.
      if (codeOf(error) === 'E_PIN_UNKNOWN') return unseen('it does not know of the pin yet', system())
      return { ...unseen(messageOf(error), system()), status: 'cluster_error' }
    }
  }

  #document(pin: AgreedPin, copies: PinCopy[], isLocal: boolean): PinStatusDocument {
    const domains = new Map(seats(this.#init.cell.tree).map(({ peerId, domain }) => [peerId, domain]))
    const whole = copies.filter(({ status }) => status === 'pinned')
    // Nobody may delete or acknowledge anything because a member that sleeps has the only copy.
    const pinned = (isLocal || whole.some((copy) => !copy.sleeps) ? whole : []).map(
      ({ peerId }) => domains.get(peerId) ?? peerId,
    )
    const hosts = copiesOf(this.#init.cell.tree, pin.cid)
    return {
      cid: pin.cid,
      name: pin.name,
      replicationMin: pin.min,
      replicationMax: pin.max,
      pinned: new Set(pinned).size,
      copies,
      ...(hosts.length > 0 && { hosts }),
    }
  }
}

type Seen = Omit<PinCopy, 'peerId' | 'name' | 'proven'>

const LOST: PinCopy['reason'] = { code: 'storage', message: 'this node is to hold it and does not' }
const UNPROVEN: PinCopy['reason'] = { code: 'proof_failed', message: 'it says that it has it and could not prove it' }

function unseen(message: string, now: number): Seen {
  const reason = { code: 'unreachable' as const, message }
  return { status: 'pin_queued', reason, attempts: 0, since: timeOf(now), progress: null }
}

interface CopyOf {
  cid: string
  peerId: string
  signal: AbortSignal
}

/** What a node tells of its copy of a pin. @throws {CodedError} as the query */
async function copyAt(mesh: Pick<PinMesh, 'ask'>, { cid, peerId, signal }: CopyOf): Promise<Seen | undefined> {
  for await (const row of mesh.ask(peerIdFromString(peerId), { cid }, signal)) {
    const copy = rowSchema.parse(row).copies.find((one) => one.peerId === peerId)
    if (copy !== undefined) return copy as Seen
  }
  return undefined
}

/** Whether a node says that it has all of a pin. @throws {CodedError} as the query */
export async function claims(mesh: Pick<PinMesh, 'ask'>, copy: CopyOf): Promise<boolean> {
  return (await copyAt(mesh, copy))?.status === 'pinned'
}

/** After the rows of a page: where the next one begins. */
export interface MoreRow {
  next: string
}

/**
 * What this node itself observes of its pins, for other nodes: one row per pin (protocols/query/spec.md, `pins`).
 *
 * @param params - the peer's parameters: `cid`, or `after` and `limit`
 * @throws {CodedError} E_CID_INVALID, E_PARAMETER, E_PIN_UNKNOWN
 */
export async function* localStatuses(
  pins: PinOperations,
  { cid, after, limit = DEFAULT_ROWS }: Readonly<Record<string, unknown>>,
  signal: AbortSignal,
): AsyncGenerator<PinStatusDocument | MoreRow> {
  if (cid !== undefined) {
    yield await pins.status(bareCid(cid), { local: true }, signal)
    return
  }
  if (!Number.isInteger(limit) || Number(limit) < 1 || Number(limit) > MAX_ROWS)
    throw new CodedError('E_PARAMETER', `limit: give a whole number from 1 to ${MAX_ROWS}`)
  const page = { limit: Number(limit), local: true, ...(after === undefined ? {} : { after: String(after) }) }
  const { statuses, next } = await pins.statuses({}, page, signal)
  yield* statuses
  if (next !== null) yield { next }
}

/** A path below a CID is resolved by fetching: a peer must not make this node fetch what it likes. */
function bareCid(given: unknown): string {
  const { root, segments } = parsePath(String(given))
  if (segments.length > 0)
    throw new CodedError('E_CID_INVALID', 'a path is not resolved for others', { hint: 'ask for the CID itself' })
  return root.toString()
}
