import { foldHashes } from '../../../consensus/tlog/hashes.ts'
import { leafHash, TILE_WIDTH, type Checkpoint } from '../../../consensus/tlog/index.ts'
import { bundlesOf, isEqual, SignedHashes, type ReadFile } from './log-files.ts'

/**
 * Uses the tree's hashes to find the first entry that differs from the signed one.
 *
 * @param signed - the copy whose hashes are correct; by default the copy that is being checked
 * @returns how the entry was tampered with
 */
export async function firstFault(
  read: ReadFile,
  head: Checkpoint,
  signed: { head: Checkpoint; read: ReadFile } = { head, read },
): Promise<string> {
  const hashes = new SignedHashes(signed.read, signed.head)
  let isKept = false
  for await (const { index, width, entries } of bundlesOf(read, head.size)) {
    const first = index * TILE_WIDTH
    const right = await hashes.tile(0, index)
    if (entries === undefined && right !== undefined && !isKept && width === TILE_WIDTH) continue
    isKept = true
    if (entries === undefined) return `the entries from ${first} on are missing, although the head has ${head.size}`
    if (entries === false) return `the entries from ${first} on cannot be read: their file was changed`
    const leaves = entries.map(leafHash)
    if (right === undefined) {
      const whole = (await hashes.tile(1, Math.floor(index / TILE_WIDTH)))?.[index % TILE_WIDTH]
      if (whole !== undefined && leaves.length === TILE_WIDTH && isEqual(foldHashes(leaves), whole)) continue
      return whole === undefined
        ? `an entry from ${first} on was changed, and the hashes that would tell which one are missing or changed too`
        : `one of the entries ${first} to ${first + width - 1} was changed, and their hashes with it`
    }
    const at = right.findIndex((hash, place) => leaves[place] === undefined || !isEqual(leaves[place], hash))
    if (at >= 0) return nameOf(first + at, { leaves: leaves.slice(at), right: right.slice(at) }, hashes)
  }
  return `there are entries that its head does not have`
}

interface Rest {
  /** The leaf hashes, starting at the first wrong one. */
  readonly leaves: readonly Uint8Array[]
  /** The leaf hashes that were signed. */
  readonly right: readonly Uint8Array[]
}

async function nameOf(index: number, { leaves, right }: Rest, hashes: SignedHashes): Promise<string> {
  const [found, foundNext] = leaves
  const [signed, signedNext] = right
  if (found === undefined) return `entry ${index} is missing`
  const isSame = (a: Uint8Array | undefined, b: Uint8Array | undefined): boolean =>
    a !== undefined && b !== undefined && isEqual(a, b)
  const [isNext, isLater] = [isSame(found, signedNext), isSame(foundNext, signed)]
  if (isNext && isLater) return `entries ${index} and ${index + 1} were put in each other’s place`
  if (isNext) return `entry ${index} was dropped`
  if (isLater) return `entry ${index} was forged: it was put in among those that are signed`
  const place = await hashes.placeOf(found)
  if (place === undefined) return `entry ${index} was changed`
  const isBlock = index % TILE_WIDTH === 0 && place % TILE_WIDTH === 0
  return isBlock
    ? `the entries from ${index} on are those from ${place} on: their blocks were swapped`
    : `entry ${index} is the one that belongs to ${place}: the order was changed`
}
