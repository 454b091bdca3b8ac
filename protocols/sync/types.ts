/** How far a node has got. */
export interface SyncHead {
  /** The height of its last final epoch; 0 for the genesis. */
  readonly height: number
  /** The CID bytes of that epoch's header, or of the genesis at height 0. */
  readonly value: Uint8Array
  /** The height of the first epoch that it keeps; height + 1 if it keeps none. */
  readonly lowest: number
}

/** A final epoch as it is kept and sent: nothing of it is checked here. */
export interface SyncEpoch {
  readonly height: number
  /** The encoded block. */
  readonly block: Uint8Array
  /** The encoded certificate that makes the epoch final. */
  readonly certificate: Uint8Array
}
