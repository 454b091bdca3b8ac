import { setImmediate } from 'node:timers/promises'
import {
  hasNoRoom,
  isMemoryPin,
  pinCount,
  pins,
  seats,
  spaceOf,
  planRepair,
  type AgreedPin,
  type PinShort,
  type Tree,
} from '../../../consensus/cell-state/index.ts'
import type { LocalPins } from '../content/index.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import type { Census } from './copies/census.ts'
import type { Withheld } from './copies/guard.ts'
import type { PinReason, PinSummary } from './schemas.ts'
import type { PinCell, PinMesh, Proofs } from './ports.ts'
import type { Tracked, Tracker } from './tracker/index.ts'

/** Pins of the cell that one look goes through. */
const MAX_LOOKED_AT = 20_000
/** Pins that are planned for before other work gets its turn. */
const BATCH = 256

/** The health of the pins that a node is to hold but does not hold yet. */
export interface TrackedHealth {
  /** The number of failed pins, and the first one with its reason. */
  failed: { count: number; first: { cid: string; reason: PinReason | null } | undefined }
  /**
   * The number of queued or running pins, and the ms since any of them last made progress; undefined if there are none.
   */
  underWay: { count: number; idleMs: number | undefined }
}

/** The health of a cell's pinset, as one of its nodes sees it. */
export interface CellPinHealth {
  /** Like `status`, this count and `short` leave out the pins of memory. */
  agreed: number
  short: PinShortage
  shortMemory?: PinShortage
  /** How many of the pins that were looked at have a copy that failed its proof. */
  unproven: number
  /** Names of members that are not connected. */
  away: string[]
  isRepairing: boolean
  isLeader: boolean
  /** Whether the free space of this node is agreed on. */
  isSpaceKnown: boolean
}

export interface PinHealth extends TrackedHealth {
  /** undefined on a node that is in no cell */
  cell: CellPinHealth | undefined
  census?: Census
  withheld?: readonly Withheld[]
}

export function trackedHealth(tracker: Pick<Tracker, 'cids' | 'statusOf'>, now: number = machineTime()): TrackedHealth {
  const health: TrackedHealth = { failed: { count: 0, first: undefined }, underWay: { count: 0, idleMs: undefined } }
  const { failed, underWay } = health
  for (const cid of tracker.cids()) {
    const tracked = tracker.statusOf(cid)
    if (tracked === undefined) continue
    if (isFailed(tracked)) {
      failed.count += 1
      failed.first ??= { cid, reason: tracked.reason }
      continue
    }
    underWay.count += 1
    underWay.idleMs = Math.min(underWay.idleMs ?? Infinity, idleMsOf(tracked, now))
  }
  return health
}

export interface CellHealthInit {
  cell: Pick<PinCell, 'tree' | 'isLeader'>
  mesh: Pick<PinMesh, 'self' | 'nameOf' | 'isConnected'>
  proofs: Proofs
  isRepairing: boolean
}

/** Looks at the first pins alone where there are very many; asks nobody. */
export async function cellHealth({ cell, mesh, proofs, isRepairing }: CellHealthInit): Promise<CellPinHealth> {
  const { tree, isLeader } = cell
  const isThere = (peerId: string): boolean => peerId === mesh.self || mesh.isConnected(peerId)
  const looked = pins(tree).take(MAX_LOOKED_AT)
  let unproven = 0
  const memory: AgreedPin[] = []
  const watched = (function* () {
    for (const pin of looked) {
      if (proofs.badCopies(pin.cid).length > 0) unproven += 1
      if (isMemoryPin(pin)) memory.push(pin)
      else yield pin
    }
  })()
  const short = await findShort(tree, watched, isThere)
  const away = seats(tree).filter(({ peerId, sleeps }) => !sleeps && !isThere(peerId))
  return {
    agreed: pinCount(tree) - memory.length,
    short,
    shortMemory: await findShort(tree, memory, isThere),
    unproven,
    away: away.map(({ peerId }) => mesh.nameOf(peerId)),
    isRepairing,
    isLeader,
    isSpaceKnown: spaceOf(tree, mesh.self) !== undefined,
  }
}

export async function summaryOf(
  tracker: Pick<Tracker, 'counts'>,
  local: Pick<LocalPins, 'stat' | 'isChecking'>,
): Promise<Omit<PinSummary, 'agreed' | 'repair'>> {
  const { pin_error = 0, unpin_error = 0, ...others } = tracker.counts()
  const underWay = Object.values(others).reduce((sum, count) => sum + count, 0)
  const doubt = local.isChecking && { isChecking: true as const }
  const { pins: held } = await local.stat()
  return { pinned: held.pinned, underWay, failed: pin_error + unpin_error, ...doubt }
}

function isFailed({ status }: Tracked): boolean {
  return status === 'pin_error' || status === 'unpin_error'
}

/** Since the last block came, or since it began to wait. */
function idleMsOf({ reason, since, progress }: Tracked, now: number): number {
  const lastBlock = reason?.lastBlockSecondsAgo
  return progress === null || lastBlock === undefined ? now - since : lastBlock * 1000
}

export interface PinShortage {
  /** How many were looked at. */
  looked: number
  /** How many of these have fewer copies than their min, and no member left to hold another. */
  count: number
  first: PinShort | undefined
}

/**
 * Finds pins that repair could not bring to their min with the members that are connected now. Nobody is asked: a copy
 * counts as held when its member is connected.
 *
 * @param isThere - whether the member with this peer id is connected
 */
export async function findShort(
  tree: Tree,
  found: AsyncIterable<AgreedPin> | Iterable<AgreedPin>,
  isThere: (peerId: string) => boolean,
): Promise<PinShortage> {
  const seen: PinShortage = { looked: 0, count: 0, first: undefined }
  const byCid = new Map<string, AgreedPin>()
  // The answer is the same for all pins, and asking the network for each copy would take most of the time.
  const present = new Set(seats(tree).flatMap(({ peerId }) => (isThere(peerId) ? peerId : [])))
  const full = new Set([...present].filter((peerId) => hasNoRoom(tree, peerId)))
  const look = (): void => {
    const facts = {
      isDown: (peerId: string) => (present.has(peerId) ? undefined : 0),
      badCopies: () => [],
      lacksRoom: (peerId: string) => full.has(peerId),
      pinnedCopies: (cid: string) => byCid.get(cid)!.allocations,
    }
    const { short } = planRepair(tree, byCid.values(), facts, { rebalance: false })
    seen.looked += byCid.size
    seen.count += short.length
    seen.first ??= short[0]
    byCid.clear()
  }
  for await (const pin of found) {
    byCid.set(pin.cid, pin)
    if (byCid.size < BATCH) continue
    look()
    await setImmediate()
  }
  look()
  return seen
}
