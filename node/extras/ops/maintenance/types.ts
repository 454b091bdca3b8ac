/** One reason why the answer is no. */
export interface Missing {
  check: 'cell' | 'chain' | 'pins' | 'alerts' | 'lease'
  message: string
  /** Waiting does not help, because the mesh is too small to do without the node. `allowPause` accepts this. */
  isPause?: true
}

export interface StopQuestion {
  /** A peer id or a name. */
  peer: string
  /** Accepts a pause that the size of the cell, the chain or a pin's replication makes unavoidable. */
  allowPause: boolean
  /** Takes no lease and hands nothing over. */
  dryRun: boolean
}

export interface StopVerdict {
  isStable: boolean
  without: { peerId: string; name: string }
  missing: Missing[]
  notes: string[]
  leaseUntil: string | null
}

/** What the feature provides to others. */
export interface Stability {
  /** Answers `kairos stable --without`, and takes the lease if the answer is yes. */
  askToStop(question: StopQuestion, signal: AbortSignal): Promise<StopVerdict>
  /** Gives back the lease of a node that will not stop after all. */
  release(peer: string): Promise<{ peerId: string; name: string; hadLease: boolean }>
}
