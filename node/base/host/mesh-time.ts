/** The time that the nodes of a mesh share (docs/features/time.md). All times are Unix milliseconds with a fraction. */
export interface MeshTime {
  /** Mesh time. It never goes backwards. Use it to compare events between sites, but not for timeouts or expiry. */
  readonly now: () => number
  /** The most by which `now()` can differ from the time of the mesh. It is `Infinity` until the node is in step. */
  readonly boundMs: () => number
  /** Converts a recent time stamp that this machine's clock made to mesh time. */
  readonly fromHost: (hostMs: number) => number
}

export interface KeptMeshTime extends MeshTime {
  /**
   * A feature that reads `now()` awaits this once before. A node stores its time only while it is in use, and `now()` never
   * passes the stored time.
   */
  readonly keep: () => Promise<void>
}
