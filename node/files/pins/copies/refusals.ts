import { spaceOf, type Tree } from '../../../../consensus/cell-state/index.ts'
import type { PinStatusDocument } from '../schemas.ts'

const MAX_COPIES = 50_000
/** If no holder has told the size of a pin, a member that refused it is tried again after this time. */
const UNSIZED_MS = 86_400_000

/**
 * Remembers who could not store which pin. A member has room again once a pin that is too large has moved on, so the pin
 * would otherwise go back and forth between such members for ever.
 */
export class Refusals {
  readonly #copies = new Map<string, { bytes: number | undefined; atMs: number }>()

  note({ cid, copies }: PinStatusDocument, peerId: string, atMs: number): void {
    this.#copies.set(`${cid} ${peerId}`, { bytes: copies.find(({ bytes }) => bytes !== undefined)?.bytes, atMs })
    if (this.#copies.size > MAX_COPIES) this.#copies.delete(this.#copies.keys().next().value!)
  }

  wouldRepeat(tree: Tree, peerId: string, cid: string, nowMs: number): boolean {
    const refusal = this.#copies.size === 0 ? undefined : this.#copies.get(`${cid} ${peerId}`)
    if (refusal === undefined) return false
    if (refusal.bytes === undefined) return nowMs - refusal.atMs < UNSIZED_MS
    return (spaceOf(tree, peerId)?.freeBytes ?? 0) < refusal.bytes
  }
}
