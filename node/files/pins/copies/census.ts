import { setImmediate } from 'node:timers/promises'
import {
  isMemoryPin,
  pinOf,
  pins,
  seats,
  type AgreedPin,
  type PinShort,
  type Seat,
} from '../../../../consensus/cell-state/index.ts'
import type { PinCell, PinMesh, Proofs } from '../ports.ts'
import type { PinCopy } from '../schemas.ts'
import type { Observer } from '../status.ts'
import { countCopies, holdsAll, type HeldCounts } from './count.ts'
import { isAlsoInOtherCell } from './hosted.ts'
import { namesOfPin } from '../documents.ts'

const MAX_PINS = 20_000
const PAGE = 500
/** Members that are only busy are asked about fewer pins, because the questions would slow them down. */
const MAX_ASKED_WHILE_BUSY = 1000
const WAIT_MS = 2000

export interface CensusInit {
  cell: Pick<PinCell, 'tree'>
  mesh: Pick<PinMesh, 'self' | 'nameOf' | 'isConnected' | 'askCounts'>
  observer: Pick<Observer, 'statuses'>
  proofs: Proofs
  own: HeldCounts
  /** The pins that this node keeps until their holders have them. */
  leaving: ReadonlySet<string>
}

/** Why a holder has no copy that counts, from the worst to the most harmless. */
const GAPS = ['failed', 'silent', 'seeking', 'fetching'] as const
type CopyState = (typeof GAPS)[number] | 'whole'

export interface LackingPin extends PinShort {
  /** `unplaced` means that the pin has too few holders. */
  gap: (typeof GAPS)[number] | 'unplaced'
  /** The names of the holders that have this gap. */
  holders: string[]
  /** The names of the holders that sleep, and have a whole copy or cannot be asked. */
  sleepers?: string[]
}

export interface Census {
  /** Whether the cell has more pins than were counted. */
  isPartial: boolean
  looked: number
  /** Whether any member has a pin that failed. */
  hasFailures: boolean
  lacking: LackingPin[]
  /** The names or CIDs of the pins of which no other member or cell is known to have a copy. Epochs and memory are left out. */
  onlyHere: string[]
}

/** Asks the members which copies they have. In a cell at rest that takes one question for each member. */
export async function takeCensus(init: CensusInit, signal: AbortSignal): Promise<Census> {
  const { tree } = init.cell
  const members = new Map(seats(tree).map((seat) => [seat.peerId, seat]))
  const { known, hasFailures } = await surveyMembers(init, [...members.values()])
  const census: Census = { isPartial: false, looked: 0, hasFailures, lacking: [], onlyHere: [] }
  let asked = 0
  for (let after: string | undefined; ; await setImmediate()) {
    const page = pins(tree, after).take(PAGE).toArray()
    if (page.length === 0) return census
    if (census.looked >= MAX_PINS || (asked >= MAX_ASKED_WHILE_BUSY && !hasFailures))
      return { ...census, isPartial: true }
    const open = page
      .map((pin) => ({ ...pin, allocations: pin.allocations.filter((one) => members.has(one) && !known.has(one)) }))
      .filter(({ allocations }) => allocations.length > 0)
    const statuses = await init.observer.statuses(
      open,
      { local: false, waitMs: WAIT_MS, isContinued: asked > 0 },
      signal,
    )
    const said = new Map(statuses.map(({ cid, copies }) => [cid, copies]))
    for (const pin of page) {
      const bad = init.proofs.badCopies(pin.cid)
      const judge = (peerId: string): CopyState =>
        bad.includes(peerId)
          ? 'failed'
          : (known.get(peerId) ?? judgeCopy(said.get(pin.cid)!.find((copy) => copy.peerId === peerId)!))
      const holders = pin.allocations.flatMap((peerId) => members.get(peerId) ?? [])
      tally(
        init,
        census,
        pin,
        holders.map((seat) => ({ ...seat, state: judge(seat.peerId) })),
      )
    }
    asked += open.length
    after = page.at(-1)!.cid
  }
}

/** Returns those of the pins of which a holder confirms a whole copy, and which this node has not failed to fetch. */
export async function findHealing(
  { cell, mesh, observer }: Pick<CensusInit, 'cell' | 'mesh' | 'observer'>,
  cids: readonly string[],
  signal: AbortSignal,
): Promise<string[]> {
  const agreed = cids.flatMap((cid) => pinOf(cell.tree, cid) ?? [])
  return (await observer.statuses(agreed, { local: false, waitMs: WAIT_MS }, signal))
    .filter(({ copies }) => copies.some(({ status }) => status === 'pinned'))
    .filter(({ copies }) => copies.some(({ peerId, attempts }) => peerId === mesh.self && attempts === 0))
    .map(({ cid }) => cid)
}

/** Finds the members whose copies all have the same state. */
async function surveyMembers({ mesh, own }: CensusInit, members: readonly Seat[]) {
  const known = new Map<string, CopyState>()
  let hasFailures = false
  const survey = async ({ peerId, pins: allocated }: Seat): Promise<void> => {
    if (peerId !== mesh.self && !mesh.isConnected(peerId)) return void known.set(peerId, 'silent')
    const timeout = AbortSignal.timeout(WAIT_MS)
    const counts = peerId === mesh.self ? own : await mesh.askCounts?.(peerId, timeout).catch(() => undefined)
    if (counts === undefined) return void (timeout.aborted && known.set(peerId, 'silent'))
    if (holdsAll(counts, allocated)) known.set(peerId, 'whole')
    hasFailures ||= counts.failed > 0
  }
  await Promise.all(members.filter((seat) => seat.pins > 0).map(survey))
  return { known, hasFailures }
}

function judgeCopy({ status, attempts, reason }: PinCopy): CopyState {
  if (status === 'pinned') return 'whole'
  if (status === 'cluster_error' || status === 'remote') return 'silent'
  if (attempts > 0 || status === 'pin_error') return 'failed'
  return reason?.code === 'no_providers' || reason?.code === 'dial_failed' ? 'seeking' : 'fetching'
}

function tally(
  { cell, mesh, proofs, leaving }: CensusInit,
  census: Census,
  pin: AgreedPin,
  holders: (Seat & { state: CopyState })[],
): void {
  const { cid, name, min, metadata } = pin
  census.looked += 1
  const count = countCopies(
    min,
    holders.map(({ state, domain, sleeps }) => ({ isWhole: state === 'whole', domain, sleeps })),
  )
  if (count.has < count.wants) {
    const awake = holders.filter(({ sleeps }) => !sleeps)
    const gap = GAPS.find((one) => awake.some(({ state }) => state === one)) ?? 'unplaced'
    const names = awake.filter(({ state }) => state === gap).map(({ peerId }) => mesh.nameOf(peerId))
    const sleepers = holders
      .filter(({ sleeps, state }) => sleeps && (state === 'whole' || state === 'silent'))
      .map(({ peerId }) => mesh.nameOf(peerId))
    census.lacking.push({ cid, name, ...count, gap, holders: names, ...(sleepers.length > 0 && { sleepers }) })
  }
  // A member that is asleep cannot be asked, so its last audit speaks for it.
  const having = holders.filter(
    ({ peerId, state, sleeps }) =>
      state === 'whole' || (sleeps && state === 'silent' && proofs.provenAt(cid, peerId) !== undefined),
  )
  const isOnlyHere = having.length === 0 ? leaving.has(cid) : having.every(({ peerId }) => peerId === mesh.self)
  if (isOnlyHere && metadata['kind'] !== 'epochs' && !isMemoryPin(pin) && !isAlsoInOtherCell(cell.tree, pin))
    census.onlyHere.push(name || namesOfPin(cell.tree, pin).fileName || cid)
}
