import { CID } from 'multiformats/cid'
import { isMemoryPin, pinOf } from '../../../consensus/cell-state/index.ts'
import type { LocalPin, LocalPins } from '../content/index.ts'
import type { PinsetIndex } from './pinset-index.ts'
import type { PinCell } from './ports.ts'
import type { PinEvent } from './service.ts'

export interface HiddenCounts {
  agreed: number
  here: Record<LocalPin['state'], number>
  byHolder: Map<string, number>
}

/** Follows the pins of memory, which the counts and events of pins leave out. */
export class HiddenPins {
  readonly #cell: Pick<PinCell, 'tree'>
  readonly #index: PinsetIndex
  readonly #local: LocalPins
  /** A removed pin has no holders, and stays until this node has unpinned it. */
  readonly #known = new Map<string, { holders: readonly string[] | undefined; state?: LocalPin['state'] | undefined }>()
  #loading: Promise<unknown> | undefined

  constructor(cell: Pick<PinCell, 'tree'>, index: PinsetIndex, local: LocalPins) {
    this.#cell = cell
    this.#index = index
    this.#local = local
  }

  load(): void {
    const read = async (): Promise<void> => {
      for (const cid of this.#known.keys()) this.#note(cid)
      for await (const { cid } of this.#index.find({ by: 'metadata', key: 'kind', value: 'memory' })) this.#note(cid)
    }
    // The index fails only when the node stops.
    this.#loading = read().catch(() => undefined)
  }

  /** Call this with every event. @returns whether it is about a hidden pin */
  hides({ change, cid, name }: PinEvent): boolean {
    if (change === 'replaced') this.load()
    if (cid === undefined || !(this.#known.has(cid) || name?.startsWith('kairos-memory'))) return false
    const isHidden = this.#note(cid)
    if (change === 'unpinned' && this.#known.get(cid)?.holders === undefined) this.#known.delete(cid)
    return isHidden
  }

  async count(): Promise<HiddenCounts> {
    // A status must not wait while a large pinset is indexed.
    if (this.#index.isReady) await this.#loading
    const counts: HiddenCounts = { agreed: 0, here: { pinned: 0, pinning: 0, failed: 0 }, byHolder: new Map() }
    for (const [cid, pin] of this.#known) {
      if (pin.state !== 'pinned' || pin.holders === undefined)
        pin.state = (await this.#local.get(CID.parse(cid)))?.state
      if (pin.state !== undefined) counts.here[pin.state] += 1
      if (pin.holders !== undefined) counts.agreed += 1
      else if (pin.state === undefined && this.#known.get(cid) === pin) this.#known.delete(cid)
      for (const holder of pin.holders ?? []) counts.byHolder.set(holder, (counts.byHolder.get(holder) ?? 0) + 1)
    }
    return counts
  }

  #note(cid: string): boolean {
    const pin = pinOf(this.#cell.tree, cid)
    if (pin === undefined || isMemoryPin(pin)) this.#known.set(cid, { holders: pin?.allocations })
    else this.#known.delete(cid)
    return this.#known.has(cid)
  }
}

/** Takes the hidden pins out of the counts of a block store. */
export function withoutHidden<Stat extends { pins: HiddenCounts['here'] }>(stat: Stat, hidden?: HiddenCounts): Stat {
  const count = (state: LocalPin['state']): number => Math.max(0, stat.pins[state] - (hidden?.here[state] ?? 0))
  return { ...stat, pins: { pinning: count('pinning'), pinned: count('pinned'), failed: count('failed') } }
}
