import type { CID } from 'multiformats/cid'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'

const KEY = 'damage'
/** The counts begin again after this long without damage. */
const REMEMBERED_MS = 7 * 86_400_000
/** Further blocks are only counted, and further pins are named when these have healed. */
const MAX_BLOCKS = 65_536
export const MAX_PINS = 100
/** This many blocks are still known after a restart. */
const STORED_BLOCKS = 64

export interface RecentDamage {
  found: number
  healed: number
  lastAtMs: number
  lastCause: string
}

/** Remembers the damage that this node has found in its blocks, also after the repair, because it announces a dying disk. */
export class DamageLog {
  onCount: (what: 'found' | 'healed') => void = () => {}
  /** The roots of pins that have lost a block, and may have been repaired since. */
  readonly pins = new Set<string>()
  /** Whether further pins have lost a block. */
  hasMorePins = false
  readonly #records: Sublevel | undefined
  readonly #now: () => number
  readonly #blocks = new Set<string>()
  #recent: RecentDamage | undefined
  #saved: Promise<void> = Promise.resolve()
  #isSaveDue = false

  constructor(records: Sublevel | undefined, now: () => number) {
    this.#records = records
    this.#now = now
  }

  async open(): Promise<void> {
    const bytes = await this.#records?.get(KEY)
    if (bytes === undefined) return
    const stored: { recent?: RecentDamage; blocks: string[]; pins: string[]; hasMorePins: boolean } = JSON.parse(
      Buffer.from(bytes).toString(),
    )
    this.#recent = stored.recent
    this.hasMorePins = stored.hasMorePins
    for (const block of stored.blocks) this.#blocks.add(block)
    for (const root of stored.pins) this.pins.add(root)
  }

  get recent(): RecentDamage | undefined {
    return this.#recent && Math.abs(this.#now() - this.#recent.lastAtMs) < REMEMBERED_MS ? this.#recent : undefined
  }

  noteDamaged({ multihash }: CID, lastCause: string): void {
    const key = keyOf(multihash.bytes)
    if (this.recent === undefined) this.#blocks.clear()
    if (this.#blocks.has(key)) return
    if (this.#blocks.size < MAX_BLOCKS) this.#blocks.add(key)
    const { found = 0, healed = 0 } = this.recent ?? {}
    this.#recent = { found: found + 1, healed, lastAtMs: this.#now(), lastCause }
    this.onCount('found')
    this.#save()
  }

  /** The small blocks lie in the index, so nothing is left to tell how many have gone with it. */
  noteIndexLost(lastCause: string): void {
    if (this.recent === undefined) this.#blocks.clear()
    this.#recent = { found: 0, healed: 0, ...this.recent, lastAtMs: this.#now(), lastCause }
    this.#save()
  }

  /** @param isPinned - a pin counts a block only after it was stored, so such a block has been lost */
  noteStored(cid: CID, isPinned: (cid: CID) => Promise<boolean>): void {
    const hasUnknown = (): boolean =>
      this.#recent !== undefined && this.#recent.found - this.#recent.healed > this.#blocks.size
    if (this.#blocks.size > 0 && this.#blocks.delete(keyOf(cid.multihash.bytes))) this.#noteHealed()
    else if (hasUnknown())
      isPinned(cid).then(
        (is) => is && hasUnknown() && this.#noteHealed(),
        () => undefined,
      )
  }

  #noteHealed(): void {
    if (this.#recent !== undefined) this.#recent.healed += 1
    this.onCount('healed')
    this.#save()
  }

  noteBroken(root: CID): void {
    if (this.pins.has(`${root}`)) return
    if (this.pins.size < MAX_PINS) this.pins.add(`${root}`)
    else this.hasMorePins = true
    this.#save()
  }

  /** A pin is whole again, or was removed. */
  noteSettled(root: CID): void {
    if (this.pins.size > 0 && this.pins.delete(`${root}`)) this.#save()
  }

  /** Resets the counts. Pins that still lack blocks stay listed. */
  clear(): void {
    this.#recent = undefined
    this.#save()
  }

  settled(): Promise<void> {
    return this.#saved
  }

  /** All changes during one write share the next. */
  #save(): void {
    if (this.#isSaveDue) return
    this.#isSaveDue = true
    this.#saved = this.#saved.then(async () => {
      this.#isSaveDue = false
      const blocks = this.#blocks.values().take(STORED_BLOCKS).toArray()
      const text = JSON.stringify({ recent: this.#recent, blocks, pins: [...this.pins], hasMorePins: this.hasMorePins })
      // The database reports its own failures to the node.
      await this.#records?.put(KEY, Buffer.from(text)).catch(() => undefined)
    })
  }
}
