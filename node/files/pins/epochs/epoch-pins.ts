import { setTimeout as rest } from 'node:timers/promises'
import { CID } from 'multiformats/cid'
import { pinOf } from '../../../../consensus/cell-state/index.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { ownWork } from '../../../base/http/caller.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import type { Content } from '../../content/index.ts'
import { EPOCH_MARK, EPOCH_PIN_NAME } from '../marks/marks.ts'
import type { PinsetIndex } from '../pinset-index.ts'
import type { PinOperations } from '../types.ts'

/** One pass removes at most this many pins, so that it never floods the cell's log. */
const MAX_REMOVED = 64
/** The cell has agreed on an unpin, and this node is expected to carry it out within this time. */
const UNPIN_TIMEOUT_MS = 10_000
const POLL_MS = 20

/** The agreed pinset as this node knows it. No quorum is needed to read it. */
export interface AgreedPins {
  /** The pins that are marked as epochs. */
  epochs(): AsyncIterable<{ cid: string }>
  /** @returns undefined for a CID that is not pinned */
  nameOf(cid: string): string | undefined
}

export function agreedPins(index: Pick<PinsetIndex, 'find'>, cell: Pick<CellState, 'tree'>): AgreedPins {
  return {
    epochs: () => index.find({ by: 'metadata', ...EPOCH_MARK }),
    nameOf: (cid) => pinOf(cell.tree, cid)?.name,
  }
}

export interface EpochPinsInit {
  content: Pick<Content, 'local'>
  pins: Pick<PinOperations, 'add' | 'remove'>
  agreed: AgreedPins
  signal: AbortSignal
}

/** One agreed pin of a segment of epochs. */
export interface SegmentPin {
  readonly root: CID
  /** The height of its last epoch. */
  readonly to: number
  /** Its size on this node, or undefined if other members hold it. */
  readonly bytes: number | undefined
}

/**
 * The pins that a cell creates for its epochs. If a user also pins one of them, it loses its mark and is left alone.
 */
export class EpochPins {
  readonly #init: EpochPinsInit

  constructor(init: EpochPinsInit) {
    this.#init = init
  }

  async add(root: CID, { from, to }: { from: number; to: number }): Promise<void> {
    const { pins, signal } = this.#init
    const metadata = { [EPOCH_MARK.key]: EPOCH_MARK.value }
    await pins.add(root.toString(), { name: `epochs ${from}-${to}`, metadata }, ownWork(signal))
  }

  /** @returns the pins, oldest first */
  async list(): Promise<SegmentPin[]> {
    const { agreed, content } = this.#init
    const found: SegmentPin[] = []
    for await (const { cid } of agreed.epochs()) {
      const [root, to] = [CID.parse(cid), Number(EPOCH_PIN_NAME.exec(agreed.nameOf(cid) ?? '')?.[2])]
      if (to > 0) found.push({ root, to, bytes: (await content.local.get(root))?.bytes })
    }
    return found.toSorted((a, b) => a.to - b.to)
  }

  async remove(segments: readonly SegmentPin[]): Promise<void> {
    const { pins, signal } = this.#init
    for (const { root } of segments.slice(0, MAX_REMOVED)) await pins.remove(root.toString(), ownWork(signal))
  }

  /** Removes the pins, and resolves when their blocks have left this node's store. */
  async evict(segments: readonly SegmentPin[]): Promise<void> {
    const { local } = this.#init.content
    const signal = anySignal([this.#init.signal, AbortSignal.timeout(UNPIN_TIMEOUT_MS)])
    await this.remove(segments)
    for (const { root } of segments.slice(0, MAX_REMOVED)) {
      while ((await local.get(root)) !== undefined) await rest(POLL_MS, undefined, { signal })
      await local.discard([root])
    }
  }
}

export function bytesOf(segments: readonly SegmentPin[]): number {
  return segments.reduce((sum, { bytes = 0 }) => sum + bytes, 0)
}

/**
 * @param segments - oldest first
 * @returns the oldest segments on this node that together take at least `wantedBytes`, or all of them
 */
export function oldestOf(segments: readonly SegmentPin[], wantedBytes: number): SegmentPin[] {
  let left = wantedBytes
  return segments.filter(({ bytes }) => {
    if (bytes === undefined || left <= 0) return false
    left -= bytes
    return true
  })
}
