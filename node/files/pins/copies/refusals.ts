import { EVERYWHERE, spaceOf, type AgreedPin, type PinMove, type Tree } from '../../../../consensus/cell-state/index.ts'
import { BoundedMap } from '../../../../protocols/shared/bounded.ts'
import type { PinStatusDocument } from '../schemas.ts'

/** The part of a smaller pin takes too little room to keep other pins out. */
const MIN_RELEASED_BYTES = 1_048_576
const MAX_COPIES = 50_000
/** If no holder has told the size of a pin, a member that refused it is tried again after this time. */
const UNSIZED_MS = 86_400_000

/**
 * Remembers who could not store which pin. A member has room again once a pin that is too large has moved on, so the pin
 * would otherwise go back and forth between such members for ever.
 */
export class Refusals {
  readonly #copies = new BoundedMap<string, { bytes: number | undefined; atMs: number }>(MAX_COPIES)

  note({ cid, copies }: PinStatusDocument, peerId: string, atMs: number): void {
    this.#copies.set(`${cid} ${peerId}`, { bytes: copies.find(({ bytes }) => bytes !== undefined)?.bytes, atMs })
  }

  has(peerId: string, cid: string): boolean {
    return this.#copies.size > 0 && this.#copies.has(`${cid} ${peerId}`)
  }

  wouldRepeat(tree: Tree, peerId: string, cid: string, nowMs: number): boolean {
    const refusal = this.#copies.size === 0 ? undefined : this.#copies.get(`${cid} ${peerId}`)
    if (refusal === undefined) return false
    if (refusal.bytes === undefined) return nowMs - refusal.atMs < UNSIZED_MS
    return (spaceOf(tree, peerId)?.freeBytes ?? 0) < refusal.bytes
  }
}

/**
 * The part of a pin that does not fit fills its holder's quota, and keeps all other pins out. This takes the largest such
 * pin from its holder, if the other holders confirm the minimum. The smaller pins may fit afterwards, so they stay.
 *
 * @param stuck - pins that have nowhere to move, with the holders whose grace period is over
 */
export function planRelease(stuck: { pin: AgreedPin; status: PinStatusDocument; failed: string[] }[]): PinMove[] {
  let [moves, mostBytes]: [PinMove[], number] = [[], MIN_RELEASED_BYTES]
  for (const { pin, status, failed } of stuck) {
    const [{ cid, name, revision, min, max }, { copies, pinned }] = [pin, status]
    const full = copies.filter(({ peerId, reason }) => failed.includes(peerId) && reason?.code === 'quota')
    const bytes = Math.max(...copies.map((copy) => copy.bytes ?? 0))
    const awake = pinned - copies.filter((copy) => copy.sleeps && copy.status === 'pinned').length
    if (full.length === 0 || bytes <= mostBytes || max === EVERYWHERE || awake < min) continue
    moves = [{ cid, name, revision, add: [], drop: full.map(({ peerId }) => peerId), reason: 'rebalance' }]
    mostBytes = bytes
  }
  return moves
}
