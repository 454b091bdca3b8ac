/**
 * What versions have in common is recorded once. A part is a block with all that lies below it: its row lists its links, and
 * holds a reference to each. A pin refers to parts in the same way, so a new version adds rows only for its new blocks.
 *
 * - A part is made only from blocks and parts that are counted, so a reference to it stands for its whole DAG.
 * - A part counts its own block once, however many references it has.
 * - Every step moves references atomically. A block that a pin reaches is therefore counted after every crash.
 */
import type { CID } from 'multiformats/cid'
import { assertInvariant } from '../../../../protocols/shared/invariant.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { MAX_STEP_LINKS } from './constants.ts'
import { markShared, uncount } from './index-transactions.ts'
import type { Transaction } from './ledger.ts'
import { isLeaf } from './links.ts'
import * as rows from './records.ts'
import type { Reference } from './records.ts'

/** A block of a whole pin that has links. Those that have links themselves become parts before it does. */
export interface NewPart {
  cid: CID
  links: { cid: CID; isPart: boolean }[]
}

/** The sizes of leaves for which a pin has a row of its own, by their multihashes. Those that are absent are read. */
export type OwnLeaves = Map<string, number>

const referenceTo = (cid: CID, bytes: number, isPart: boolean): Reference => ({
  hash: keyOf(cid.multihash.bytes),
  codec: cid.code,
  bytes,
  isPart,
})

/** The row that exists while a link can be borrowed. */
export const borrowableKey = (cid: CID): Uint8Array =>
  isLeaf(cid) ? rows.countKey(cid.multihash.bytes) : rows.partCountKey(cid.bytes)

/** Has a pin refer to those links of its block `parent` that are counted leaves or parts. @returns them */
export async function borrow(tx: Transaction, root: Uint8Array, parent: CID, links: readonly CID[]): Promise<Set<CID>> {
  const [key, borrowed, references] = [
    rows.referencesKey(root, 'links', parent.bytes),
    new Set<CID>(),
    [] as Reference[],
  ]
  if (links.length === 0 || (await tx.get(key)) !== undefined) return borrowed
  for (const cid of links) {
    const bytes = await countAgain(tx, borrowableKey(cid))
    if (bytes === undefined) continue
    borrowed.add(cid)
    references.push(referenceTo(cid, bytes, !isLeaf(cid)))
  }
  if (borrowed.size === 0) return borrowed
  tx.put(key, rows.encodeReferences(references))
  await markShared(tx, root)
  return borrowed
}

/** Makes a part, which takes over the pin's references to its block and links. The pin refers to the part instead. */
export async function makePart(tx: Transaction, root: Uint8Array, { cid, links }: NewPart, own: OwnLeaves) {
  const ownKey = rows.referencesKey(root, 'part', cid.bytes)
  if ((await tx.get(ownKey)) !== undefined) return
  let bytes = await countAgain(tx, rows.partCountKey(cid.bytes))
  if (bytes === undefined) {
    const borrowedKey = rows.referencesKey(root, 'links', cid.bytes)
    const references = rows.decodeReferences(await tx.get(borrowedKey))
    if (references.length > 0) tx.del(borrowedKey)
    for (const link of links)
      references.push(takeKnown(tx, root, link.cid, own) ?? (await takeOver(tx, root, link.cid, link.isPart)))
    own.delete(keyOf(cid.multihash.bytes))
    bytes = (await takeOver(tx, root, cid, false)).bytes
    tx.put(rows.partKey(cid.bytes), rows.encodeReferences(references))
    tx.put(rows.partCountKey(cid.bytes), rows.encodeCount({ pins: 1, bytes }))
  }
  tx.put(ownKey, rows.encodeReferences([referenceTo(cid, bytes, true)]))
}

/** What `makePart` reads for the leaves of a part, which are most of its reads. */
export function partReads(root: Uint8Array, { links }: NewPart, own: OwnLeaves): Uint8Array[] {
  return links.flatMap(({ cid: { multihash }, isPart }) =>
    isPart || own.has(keyOf(multihash.bytes))
      ? []
      : [rows.memberKey(root, multihash.bytes), rows.countKey(multihash.bytes)],
  )
}

/** As `takeOver`, but without a read. A block is forgotten under any codec, because it has only one row to take. */
function takeKnown(tx: Transaction, root: Uint8Array, cid: CID, own: OwnLeaves): Reference | undefined {
  const hash = keyOf(cid.multihash.bytes)
  const bytes = own.get(hash)
  if (!own.delete(hash) || !isLeaf(cid)) return undefined
  tx.del(rows.memberKey(root, cid.multihash.bytes))
  return { hash, codec: cid.code, bytes: bytes!, isPart: false }
}

/** Takes the pin's own reference to a block or part, or a new one if an earlier part has taken that. */
async function takeOver(tx: Transaction, root: Uint8Array, cid: CID, isPart: boolean): Promise<Reference> {
  const [ownKey, countKey] = isPart
    ? [rows.referencesKey(root, 'part', cid.bytes), rows.partCountKey(cid.bytes)]
    : [rows.memberKey(root, cid.multihash.bytes), rows.countKey(cid.multihash.bytes)]
  const counted = await tx.get(countKey)
  assertInvariant(counted !== undefined, 'a part would link to a block that is not counted')
  const { pins, bytes } = rows.decodeCount(counted!)
  if ((await tx.get(ownKey)) === undefined) tx.put(countKey, rows.encodeCount({ pins: pins + 1, bytes }))
  else tx.del(ownKey)
  return referenceTo(cid, bytes, isPart)
}

/** Adds a reference to what has one already. @returns the size of its block, or undefined if it has none */
async function countAgain(tx: Transaction, key: Uint8Array): Promise<number | undefined> {
  const counted = await tx.get(key)
  if (counted === undefined) return undefined
  const { pins, bytes } = rows.decodeCount(counted)
  tx.put(key, rows.encodeCount({ pins: pins + 1, bytes }))
  return bytes
}

/**
 * Ends the references in one row of a pin, and each part that has no other. What does not fit into this step stays in the row.
 *
 * @returns whether the row is gone
 */
export async function releaseReferences(tx: Transaction, key: Uint8Array): Promise<boolean> {
  const left = await readReferences(tx, key)
  for (let room = Math.max(MAX_STEP_LINKS, left.length); room > 0 && left.length > 0; room--) {
    const reference = left.pop()!
    if (reference.isPart) {
      const part = rows.cidBytesOf(reference)
      const { pins, bytes } = rows.decodeCount((await tx.get(rows.partCountKey(part)))!)
      if (pins > 1) {
        tx.put(rows.partCountKey(part), rows.encodeCount({ pins: pins - 1, bytes }))
        continue
      }
      for (const link of await readReferences(tx, rows.partKey(part))) left.push(link)
      tx.del(rows.partKey(part))
      tx.del(rows.partCountKey(part))
    }
    await uncount(tx, rows.multihashOf(reference))
  }
  if (left.length > 0) tx.put(key, rows.encodeReferences(left))
  else tx.del(key)
  return left.length === 0
}

/** Also reads the counts of their blocks at once, which costs less than one after the other. */
async function readReferences(tx: Transaction, key: Uint8Array): Promise<Reference[]> {
  const references = rows.decodeReferences(await tx.get(key))
  await Promise.all(references.map((reference) => tx.get(rows.countKey(rows.multihashOf(reference)))))
  return references
}
