import { setTimeout as delay } from 'node:timers/promises'
import type { CID } from 'multiformats/cid'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { LinkedAbort } from '../../../../protocols/shared/linked-abort.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import type { GetBlock, OnStored, StoredRun } from '../dag.ts'
import { MAX_BLOCK_BYTES } from '../constants.ts'
import {
  BACKGROUND_PIN_CONCURRENCY,
  BACKGROUND_PIN_REST_MS,
  MAX_LEASED_BLOCKS,
  MAX_PIN_CONCURRENCY,
  MIN_BORROWED_LEAVES,
  MIN_PIN_CONCURRENCY,
  PIN_AHEAD_BYTES,
  RUNS_AT_ONCE,
  SAMPLED_LEAVES,
  WIDE_BLOCK_BYTES,
} from './constants.ts'
import type { Walked } from './fold.ts'
import { Frontier, type Wanted } from './frontier.ts'
import { LeafBatches } from './leaf-batches.ts'
import { LeafRuns } from './leaf-runs.ts'
import type { Leases } from './leases.ts'
import type { Ledger, Transaction } from './ledger.ts'
import { checkWalkable, isLeaf, linksOf, statedBytes } from './links.ts'
import { asV1, countKey, decodeCount, decodeVarints, memberKey, wantedKey, type PinRecord } from './records.ts'
import type { Place, MemoryBudget } from './memory-budget.ts'
import { hold, holdReads } from './index-transactions.ts'
import { borrow, borrowableKey } from './parts.ts'
import type { PinStore } from './types.ts'

export interface WalkLimits {
  depth: number
  links: number
  /** The fewest blocks for which parts are made. */
  sharedBlocks: number
}

export interface WalkInit {
  sublevel: Sublevel
  ledger: Ledger
  leases: Leases
  store: PinStore
  limits: WalkLimits
  get: GetBlock
  signal: AbortSignal
  isBackground?: boolean | undefined
  now: () => number
  /** Whether parts may be written. */
  mayShare: () => Promise<boolean>
  walked: Walked
  /** The budget that all walks share. */
  room: MemoryBudget
  /** How large the next block is likely to be; as large as any can be when absent. */
  blockBytes?: () => number
  /** With the block that is under way for longest. */
  report: (record: Pick<PinRecord, 'blocks' | 'bytes' | 'totalBytes'>, missing: CID | undefined) => void
}

/** Blocks with many links are decoded one at a time, of all walks together. */
const wide = new Semaphore(1)

/** Holds one block, for mode direct, and for each block of a walk that may have links or is its root. */
export async function holdBlock(root: CID, wanted: Wanted, init: WalkInit, isDirect = false): Promise<HeldLinks> {
  const place = await init.room.take(init.blockBytes?.() ?? MAX_BLOCK_BYTES, init.signal)
  const lease = init.leases.hold()
  try {
    await lease.add(wanted.cid)
    const bytes = await storedBlock(wanted.cid, place, init)
    const write = (): Promise<HeldLinks> => writeBlock(root, wanted, bytes, init, isDirect)
    const isWide = bytes.byteLength > WIDE_BLOCK_BYTES && !isLeaf(wanted.cid)
    const held = await (isWide ? wide.run(write, init.signal) : write())
    // Links are views of their block.
    if (held.cids.length === 0) init.get.release?.(bytes)
    return held
  } finally {
    lease.release()
    place.release()
  }
}

/**
 * A leaf has no links, so it is not read if it is known to be durable: another pin counts it, or this process has just
 * checked and synced it. Audits find later damage.
 */
async function holdLeaf({ cid, depth }: Wanted, init: WalkInit, leaves: Leaves): Promise<HeldLinks> {
  const freshBytes = init.store.freshSizeOf?.(cid)
  const lease = init.leases.hold()
  try {
    await lease.add(cid)
    const count = freshBytes === undefined ? await init.sublevel.get(countKey(cid.multihash.bytes)) : undefined
    const known = count === undefined ? freshBytes : decodeCount(count).bytes
    const isHere = known !== undefined && (await init.store.has(cid))
    const bytes = isHere ? known : ((await leaves.runs?.store(cid)) ?? (await storeLeaf(cid, init)))
    const record = await leaves.counts.hold({ cid, bytes, links: { cids: [], depth: depth + 1 } })
    if (init.walked.leaves.size < MAX_LEASED_BLOCKS) init.walked.leaves.set(keyOf(cid.multihash.bytes), bytes)
    return { record, cids: [], bytes }
  } finally {
    lease.release()
  }
}

/** A walk fetches its leaves in runs, and counts them in batches. */
interface Leaves {
  runs: LeafRuns | undefined
  counts: LeafBatches
}

function leavesOf(root: CID, init: WalkInit, ahead: ReadAhead): Leaves {
  const { storeRun } = init.get
  const store = async (cids: readonly CID[], onStored: OnStored): Promise<StoredRun> => {
    const place = await init.room.take(cids.length * ahead.averageBytes, init.signal)
    return storeRun!(cids, init.signal, onStored).finally(place.release)
  }
  const hasRuns = storeRun !== undefined && init.isBackground !== true
  const runs = hasRuns ? new LeafRuns(store, () => ahead.blocks / RUNS_AT_ONCE) : undefined
  return { runs, counts: new LeafBatches(init.ledger, root.bytes) }
}

/** Frees the leaf's memory as soon as it is durable. @returns its size */
async function storeLeaf(cid: CID, init: WalkInit): Promise<number> {
  const place = await init.room.take(init.blockBytes?.() ?? MAX_BLOCK_BYTES, init.signal)
  try {
    const bytes = await storedBlock(cid, place, init)
    const { byteLength } = bytes
    init.get.release?.(bytes)
    return byteLength
  } finally {
    place.release()
  }
}

async function storedBlock(cid: CID, place: Place, init: WalkInit): Promise<Uint8Array> {
  const bytes = await init.get(cid, init.signal)
  place.resize(bytes.byteLength)
  // This is needed even if `get` found the block here, because only `put` guarantees that it is durable.
  if (init.get.hasStored?.(bytes) !== true) await init.store.put(cid, bytes, { isJustRead: true })
  return bytes
}

interface HeldLinks {
  record: PinRecord
  cids: CID[]
  bytes: number
}

async function writeBlock(
  root: CID,
  { cid, depth }: Wanted,
  bytes: Uint8Array,
  init: WalkInit,
  isDirect: boolean,
): Promise<HeldLinks> {
  const cids = isDirect ? [] : linksOf(cid, bytes)
  const isRoot = cid.equals(asV1(root))
  const block = {
    cid,
    bytes: bytes.byteLength,
    ...(isRoot ? { totalBytes: isDirect ? bytes.byteLength : statedBytes(cid, bytes) } : {}),
    ...(isRoot && !isDirect && cids.length === 0 ? { pinnedAt: init.now() } : {}),
  }
  const { linkless } = init.walked
  if (cids.length === 0 && !isLeaf(cid) && linkless.size < MAX_LEASED_BLOCKS) linkless.add(keyOf(cid.bytes))
  const common = await findCommon(cids, init)
  const step = async (tx: Transaction): Promise<HeldLinks> => {
    const borrowed = await borrow(tx, root.bytes, cid, common)
    const links = { cids: cids.filter((link) => !borrowed.has(link)), depth: depth + 1 }
    const record = await hold(tx, root.bytes, [isDirect ? block : { ...block, links }], init.limits.links)
    return { record, cids: links.cids, bytes: bytes.byteLength }
  }
  return init.ledger.run(step, [...holdReads(root.bytes, [block]), ...common.map(borrowableKey)])
}

/** Returns the links that are held already with all below them, if borrowing them saves rows. */
async function findCommon(links: readonly CID[], { sublevel, limits, mayShare }: WalkInit): Promise<CID[]> {
  const enough = Math.min(limits.sharedBlocks, MIN_BORROWED_LEAVES)
  const lookUp = (some: readonly CID[]) => Promise.all(some.map((link) => sublevel.has(borrowableKey(link))))
  const leaves = links.filter(isLeaf)
  // A first version has no leaf in common, and a sample tells that.
  const stride = Math.ceil(leaves.length / SAMPLED_LEAVES)
  const hasLeaves =
    leaves.length >= enough && (await lookUp(leaves.filter((_, at) => at % stride === 0))).includes(true)
  const candidates = hasLeaves ? links : links.filter((link) => !isLeaf(link))
  const areHeld = await lookUp(candidates)
  const common = candidates.filter((_, at) => areHeld[at])
  const isWorthIt = common.length >= enough || !common.every(isLeaf)
  return isWorthIt && (await mayShare()) ? common : []
}

/**
 * Holds every block below a root, some at once, in the order of their links as far as memory has room.
 * The links that wait are on disk, so memory is bounded for every DAG, and a walk that was cut
 * off goes on where it was. The first failure ends it.
 *
 * @param begun - undefined for a new pin, whose first rows may still be on their way to the disk
 * @returns what the last of its steps has written, undefined when there was none
 */
export async function walk(root: CID, begun: PinRecord | undefined, outer: WalkInit): Promise<PinRecord | undefined> {
  const failed = new LinkedAbort(outer.signal)
  const ahead = new ReadAhead()
  const init: WalkInit = { ...outer, signal: failed.signal, blockBytes: () => ahead.averageBytes }
  const frontier = new Frontier(init.sublevel, root.bytes, begun === undefined)
  if (begun === undefined) frontier.add([asV1(root)], 0)
  const leaves = leavesOf(root, init, ahead)
  const running = new Set<Wanted>()
  let latest = begun
  // The record of a pin that was whole still counts its lost blocks, so its progress is what has come since.
  const mended = begun?.wasWhole && { blocks: 0, bytes: 0, totalBytes: null }
  let ended = 0
  let changed = Promise.withResolvers<void>()
  const fail = (error: unknown): undefined => void failed.abort(error)
  const run = async (wanted: Wanted): Promise<void> => {
    try {
      const held = await visit(root, wanted, init, leaves)
      if (held !== undefined) {
        frontier.add(held.cids, wanted.depth + 1)
        if (held.record.blocks >= (latest?.blocks ?? 0)) latest = held.record
        ahead.saw(held.bytes)
        if (mended) Object.assign(mended, { blocks: mended.blocks + 1, bytes: mended.bytes + held.bytes })
        if (init.isBackground === true) await delay(BACKGROUND_PIN_REST_MS)
      }
    } catch (error) {
      fail(error)
    } finally {
      frontier.done(wanted)
      running.delete(wanted)
      ended++
      changed.resolve()
      changed = Promise.withResolvers()
    }
  }
  for (;;) {
    const before = ended
    const next = init.signal.aborted ? undefined : await frontier.next().catch(fail)
    if (next !== undefined) {
      running.add(next)
      void run(next)
      if (running.size < (init.isBackground === true ? BACKGROUND_PIN_CONCURRENCY : ahead.blocks)) continue
    } else if (ended !== before) {
      continue
    }
    if (running.size === 0) break
    init.report(mended ?? latest ?? NOTHING_YET, firstOf(running)?.cid)
    await changed.promise
  }
  failed.unlink()
  init.signal.throwIfAborted()
  return latest
}

export const NOTHING_YET = { blocks: 0, bytes: 0, totalBytes: null }

/** How many blocks to have under way: many small ones, few large ones. */
class ReadAhead {
  averageBytes = PIN_AHEAD_BYTES / MIN_PIN_CONCURRENCY

  get blocks(): number {
    const blocks = Math.floor(PIN_AHEAD_BYTES / Math.max(1, this.averageBytes))
    return Math.min(Math.max(blocks, MIN_PIN_CONCURRENCY), MAX_PIN_CONCURRENCY)
  }

  saw(bytes: number): void {
    this.averageBytes += (bytes - this.averageBytes) / 8
  }
}

/** @returns undefined when the block was held already */
async function visit(root: CID, wanted: Wanted, init: WalkInit, leaves: Leaves): Promise<HeldLinks | undefined> {
  const { cid, depth } = wanted
  if (depth > init.limits.depth) throw tooDeep(init.limits.depth)
  checkWalkable(cid)
  // A leaf that this pin holds already is neither read nor counted again.
  if (isLeaf(cid) && depth > 0) return holdLeaf(wanted, init, leaves)
  const member = await init.sublevel.get(memberKey(root.bytes, cid.multihash.bytes))
  if (member === undefined || !decodeVarints(member).includes(cid.code)) return holdBlock(root, wanted, init)
  await init.ledger.run(async (tx) => tx.del(wantedKey(root.bytes, cid)))
  return undefined
}

function firstOf<T>(values: Iterable<T>): T | undefined {
  for (const value of values) return value
  return undefined
}

function tooDeep(maxDepth: number): CodedError {
  return new CodedError('E_DAG_TOO_LARGE', `the content is more than ${maxDepth} links deep`, {
    hint: 'pin its parts separately',
  })
}
