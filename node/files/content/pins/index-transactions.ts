import type { CID } from 'multiformats/cid'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { assertInvariant } from '../../../../protocols/shared/invariant.ts'
import type { PinMode, HeldStat } from './types.ts'
import type { Transaction } from './ledger.ts'
import * as rows from './records.ts'
import type { PinRecord } from './records.ts'

/** A block that is durable and leased, with what the walk found in it. */
export interface HeldBlock {
  cid: CID
  bytes: number
  /** Links to follow, at this depth; absent in mode direct. */
  links?: { cids: CID[]; depth: number }
  /** Set only for the root of a pin. */
  totalBytes?: number | null
  /** Set if this is the pin's only block, so that the pin completes with it. It is in milliseconds since 1970. */
  pinnedAt?: number
}

/** What every step on a pin reads. */
export const readsOf = (root: Uint8Array): Uint8Array[] => [rows.pinKey(root), rows.TOTALS_KEY]

/** What `hold` reads. */
export function holdReads(root: Uint8Array, blocks: readonly HeldBlock[]): Uint8Array[] {
  const keys = readsOf(root)
  for (const { cid } of blocks) keys.push(rows.memberKey(root, cid.multihash.bytes), rows.countKey(cid.multihash.bytes))
  return keys
}

/** What `release` reads. */
export function releaseReads(root: Uint8Array, multihashes: readonly Uint8Array[]): Uint8Array[] {
  return [...readsOf(root), ...multihashes.map((multihash) => rows.countKey(multihash))]
}

/** Writes a pin's root record before its other rows. It changes nothing if the pin is already as requested. */
export async function begin(tx: Transaction, root: CID, mode: PinMode, since: number): Promise<PinRecord> {
  const before = await readPin(tx, root.bytes)
  if (before?.mode === mode && before.state === 'pinned') return before
  const { error: _, ...kept } = before ?? { blocks: 0, bytes: 0, links: 0, totalBytes: null, error: undefined }
  const record: PinRecord = { ...kept, mode, state: 'pinning', since }
  if (mode === 'recursive' && before?.mode !== mode) {
    record.links = 0
    // Its root alone may have been whole, which says nothing about the rest.
    delete record.wasWhole
    tx.put(rows.wantedKey(root.bytes, rows.asV1(root)), rows.encodeVarints([0]))
  }
  await writePin(tx, root.bytes, before, record)
  return record
}

/**
 * Counts each block for a pin, once, and notes the links that it leads to in the same step: so a row of
 * the block says that its links are rows, too, and a walk never repeats it.
 *
 * @throws {CodedError} E_DAG_TOO_LARGE
 */
export async function hold(
  tx: Transaction,
  root: Uint8Array,
  blocks: readonly HeldBlock[],
  maxLinks: number,
): Promise<PinRecord> {
  const before = await readPin(tx, root)
  if (before === undefined)
    throw new CodedError('E_PIN_UNKNOWN', `${blocks[0]?.cid} belongs to a pin that does not exist`)
  const record = { ...before }
  const added = { blocks: 0, bytes: 0 }
  for (const block of blocks) {
    const isFirst = await holdOne(tx, root, block, record)
    tx.del(rows.wantedKey(root, block.cid))
    if (!isFirst) continue
    added.blocks++
    added.bytes += block.bytes
  }
  if (record.links > Math.max(before.links, maxLinks)) throw tooManyLinks(maxLinks)
  if (added.blocks > 0) await changeHeld(tx, added.blocks, added.bytes)
  await writePin(tx, root, before, record)
  return record
}

/** What `pinLeaves` reads. */
export function pinLeavesReads(leaves: readonly HeldBlock[]): Uint8Array[] {
  const keysOf = ({ cid: { bytes, multihash } }: HeldBlock) => [
    rows.memberKey(bytes, multihash.bytes),
    rows.countKey(multihash.bytes),
  ]
  return [rows.TOTALS_KEY, ...leaves.flatMap(keysOf)]
}

/** Makes a whole pin of each raw block, with the rows that `begin` and `hold` would leave. None may have a record yet. */
export async function pinLeaves(tx: Transaction, leaves: readonly HeldBlock[], since: number): Promise<PinRecord[]> {
  const records: PinRecord[] = []
  const added = { blocks: 0, bytes: 0 }
  for (const { cid, bytes } of leaves) {
    const record: PinRecord = {
      blocks: 0,
      bytes: 0,
      links: 0,
      totalBytes: bytes,
      mode: 'recursive',
      state: 'pinned',
      since,
    }
    if (await holdOne(tx, cid.bytes, { cid, bytes, links: { cids: [], depth: 1 } }, record)) {
      added.blocks++
      added.bytes += bytes
    }
    tx.put(rows.pinKey(cid.bytes), rows.encodeJson(record))
    records.push(record)
  }
  await changeHeld(tx, added.blocks, added.bytes)
  await changeTotals(tx, ({ pins }) => void (pins.pinned += leaves.length))
  return records
}

/** Updates `record`. @returns whether no pin had held the block */
async function holdOne(tx: Transaction, root: Uint8Array, block: HeldBlock, record: PinRecord): Promise<boolean> {
  const isPremature = block.pinnedAt !== undefined && block.links?.cids.length !== 0
  assertInvariant(!isPremature, 'it would report a pin as complete before it has the linked blocks')
  record.totalBytes = block.totalBytes ?? record.totalBytes
  const memberKey = rows.memberKey(root, block.cid.multihash.bytes)
  const member = await tx.get(memberKey)
  const codecs = member === undefined ? [] : rows.decodeVarints(member)
  if (block.links !== undefined && !codecs.includes(block.cid.code)) {
    record.links += block.links.cids.length
    codecs.push(block.cid.code)
    const depth = rows.encodeVarints([block.links.depth])
    for (const cid of block.links.cids) tx.put(rows.wantedKey(root, cid), depth)
  }
  tx.put(memberKey, rows.encodeVarints(codecs))
  if (block.pinnedAt !== undefined) Object.assign(record, { state: 'pinned', since: block.pinnedAt })
  if (member !== undefined) return false
  record.blocks++
  record.bytes += block.bytes
  return count(tx, block.cid.multihash.bytes, block.bytes)
}

/** The last step of a pin, or of an attempt that failed. */
export async function end(
  tx: Transaction,
  root: Uint8Array,
  change: Partial<PinRecord>,
): Promise<PinRecord | undefined> {
  const before = await readPin(tx, root)
  if (before === undefined) return undefined
  const record = { ...before, ...change }
  await writePin(tx, root, before, record)
  return record
}

/** Notes, before a pin's first `s` row or in the same step, that it has such rows. */
export async function markShared(tx: Transaction, root: Uint8Array): Promise<void> {
  await end(tx, root, { isShared: true })
}

/**
 * A block that a pin reaches is gone: it is wanted again, with its links, and the pin is what `change` says.
 *
 * @returns false if the pin knew that, or if the pin or its row of the block is gone meanwhile
 */
export async function lose(
  tx: Transaction,
  root: Uint8Array,
  cid: CID,
  change: Pick<PinRecord, 'state' | 'since' | 'error'>,
): Promise<boolean> {
  const [memberKey, record] = [rows.memberKey(root, cid.multihash.bytes), await readPin(tx, root)]
  const member = await tx.get(memberKey)
  if (record === undefined || (member === undefined && !record.isShared)) return false
  const mark = record.state === 'pinned' && { wasWhole: true as const }
  const isKnown = member === undefined ? (await tx.get(rows.wantedKey(root, cid))) !== undefined : member.length === 0
  if (!mark && isKnown) return false
  await end(tx, root, { ...change, ...mark })
  // Its depth is not known any more, and was within the limits.
  for (const codec of member === undefined ? [cid.code] : rows.decodeVarints(member))
    tx.put(rows.wantedKey(root, rows.cidOf(cid.multihash.bytes, codec)), rows.encodeVarints([0]))
  if (member !== undefined) tx.put(memberKey, rows.encodeVarints([]))
  return true
}

/** Ends the pin. `release` then removes its rows, even after a crash. @returns what the pin was */
export async function leave(tx: Transaction, root: Uint8Array): Promise<PinRecord | undefined> {
  const before = await readPin(tx, root)
  if (before === undefined) return undefined
  tx.put(rows.leavingKey(root), new Uint8Array())
  await writePin(tx, root, before, undefined)
  return before
}

/** Removes these blocks' existing rows from a root. The blocks themselves are left to gc. */
export async function release(tx: Transaction, root: Uint8Array, multihashes: readonly Uint8Array[]): Promise<void> {
  const before = await readPin(tx, root)
  const record = before === undefined ? undefined : { ...before }
  for (const multihash of multihashes) {
    tx.del(rows.memberKey(root, multihash))
    const bytes = await uncount(tx, multihash)
    if (record !== undefined && !record.isShared) {
      record.blocks--
      record.bytes -= bytes
    }
  }
  await writePin(tx, root, before, record)
}

/** The only row that is left says that the root is held and that its links were not taken. */
export async function keepBare(tx: Transaction, root: CID): Promise<void> {
  const memberKey = rows.memberKey(root.bytes, root.multihash.bytes)
  const isHeld = (await tx.get(memberKey)) !== undefined
  if (isHeld) tx.put(memberKey, new Uint8Array())
  const before = await readPin(tx, root.bytes)
  if (!before?.isShared) return
  const { isShared: _, ...record } = before
  const bytes = isHeld ? rows.decodeCount((await tx.get(rows.countKey(root.multihash.bytes)))!).bytes : 0
  await writePin(tx, root.bytes, before, { ...record, blocks: Number(isHeld), bytes })
}

async function readPin(tx: Transaction, root: Uint8Array): Promise<PinRecord | undefined> {
  const bytes = await tx.get(rows.pinKey(root))
  return bytes === undefined ? undefined : rows.decodePin(bytes)
}

async function writePin(
  tx: Transaction,
  root: Uint8Array,
  before: PinRecord | undefined,
  after: PinRecord | undefined,
): Promise<void> {
  if (after === undefined) tx.del(rows.pinKey(root))
  else tx.put(rows.pinKey(root), rows.encodeJson(after))
  if (before?.state === after?.state) return
  await changeTotals(tx, ({ pins }) => {
    if (before !== undefined) pins[before.state]--
    if (after !== undefined) pins[after.state]++
  })
}

/** @returns whether this is the block's first pin */
async function count(tx: Transaction, multihash: Uint8Array, bytes: number): Promise<boolean> {
  const key = rows.countKey(multihash)
  const before = await tx.get(key)
  const pins = before === undefined ? 0 : rows.decodeCount(before).pins
  tx.put(key, rows.encodeCount({ pins: pins + 1, bytes }))
  return pins === 0
}

/** @returns the size of the block */
export async function uncount(tx: Transaction, multihash: Uint8Array): Promise<number> {
  const key = rows.countKey(multihash)
  const { pins, bytes } = rows.decodeCount((await tx.get(key)) ?? new Uint8Array())
  if (pins > 1) {
    tx.put(key, rows.encodeCount({ pins: pins - 1, bytes }))
  } else {
    tx.del(key)
    await changeHeld(tx, -1, -bytes)
  }
  return bytes
}

async function changeHeld(tx: Transaction, blocks: number, bytes: number): Promise<void> {
  await changeTotals(tx, (totals) => {
    totals.blocks += blocks
    totals.bytes += bytes
  })
}

async function changeTotals(tx: Transaction, change: (totals: HeldStat) => void): Promise<void> {
  const totals = rows.decodeTotals(await tx.get(rows.TOTALS_KEY))
  change(totals)
  tx.put(rows.TOTALS_KEY, rows.encodeJson(totals))
}

export function tooManyLinks(maxLinks: number): CodedError {
  return new CodedError('E_DAG_TOO_LARGE', `the content has more than ${maxLinks} links`, {
    hint: 'pin its parts separately',
  })
}
