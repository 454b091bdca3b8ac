import type { Slot } from '../../../protocols/signals/index.ts'
import type { Finding, Shape } from '../phase/index.ts'
import type { SignalComparison } from './routes.ts'

export type { Shape }

/** At its own site, the slot of a level also has the least and the greatest of its readings. */
export interface OwnSlot extends Slot {
  readonly least?: number
  readonly greatest?: number
}

/** A slot that a site has completed. A peer's slots can be lost, repeated or out of order. */
export interface SlotEvent extends Shape {
  readonly signal: string
  readonly peerId: string
  readonly isOwn: boolean
  readonly slot: OwnSlot
  /** Present for a rhythm of this node. */
  readonly finding?: Finding | undefined
}

/** How signals move to the successor of a node. */
export interface SignalTransfer {
  /** The signals that were added to this node, by name. The bytes hold their secrets. */
  exportAll(): Promise<Map<string, Uint8Array>>
  /** Runs an exported signal here. It can be repeated. @returns false if this node has another signal of that name */
  adopt(exported: Uint8Array): Promise<boolean>
  /** @throws {CodedError} E_NO_SIGNAL */
  remove(name: string): Promise<void>
}

/** What other features get from `await node.load(signals)`. */
export interface Signals {
  /** The names of all signals that this node has or hears of, sorted. */
  names(): string[]
  /** How far the sites are together, their lags, and which have stalled. @returns undefined for an unknown name */
  compare(name: string, reference?: string): SignalComparison | undefined
  /** Whether the signal feeds the chain at a site that this node hears, and has this rhythm if one is given. */
  feedsChain(name: string, nominalHz?: number): boolean
  /** The recent slots of one site, oldest first. The default is this node. They are kept in memory only. */
  slots(name: string, peerId?: string): Slot[]
  /** Calls `listener` for each new slot of any site. @returns a function that unsubscribes */
  onSlot(listener: (event: SlotEvent) => void): () => void
}
