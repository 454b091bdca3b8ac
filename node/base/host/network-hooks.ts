import type { PeerId } from '@libp2p/interface'
import type { Allowance } from '../../../protocols/shared/token-bucket.ts'
import type { Verdict } from '../../../protocols/shared/verdict.ts'

export interface GossipMessage {
  topic: string
  data: Uint8Array
  author: PeerId
  /** Who handed it to us: the author, or a peer that accepted it first. */
  carrier: PeerId
}

export interface TopicSpec {
  topic: string
  /** How much one author may say. */
  budget: Allowance
  /** Called for each message within budget that is no replay. Never throws. */
  validate(message: GossipMessage): Verdict
  /**
   * Makes the topic dormant: the node does not subscribe at its start. A full node calls this and subscribes as soon as
   * a neighbour has subscribed, so the topic spreads through the mesh once any node uses it.
   */
  beforeJoin?(): Promise<unknown>
  /** The network never subscribes to the topic. Its feature does. */
  isManual?: true
  /** A node that is not connected to the author may get a message a quarter of a second later, which saves most copies. */
  readonly isPatient?: boolean
  /** Called for each accepted message, once. */
  deliver(message: GossipMessage): void
}

/** One kind of DHT record, found under `/<namespace>/…`. */
export interface DhtNamespace {
  /** Throws when the value is not a valid record of the key. */
  validate(key: Uint8Array, value: Uint8Array): void | Promise<void>
  /** Returns a valid value's sequence number. A lower number never replaces a higher one. */
  sequence(value: Uint8Array): bigint | Promise<bigint>
}
