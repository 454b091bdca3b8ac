// What a feature declares about a node that leaves, is removed or is replaced. `mesh/departures` asks every feature.
import type { Role } from '../../../protocols/admission/types.ts'
import type { Advice } from '../../../protocols/shared/advice.ts'
import type { Need } from './member-limit.ts'
import type { NodeContext } from './node-context.ts'

/** Data that would be lost with a node. Other members may read it, so it names a folder only by its id. */
export interface Loss {
  /** A clause that names the node. */
  message: string
  /** How a person saves the data. */
  remedy: string | Advice
  /** The code with which `leave` refuses, if it has one of its own. */
  code?: string
}

export interface Going {
  signal: AbortSignal
  /**
   * A feature stops acknowledging what it could no longer hand in, and adds here how it resumes if the node stays after
   * all. It is absent in a replacement, whose steps the cell has agreed on.
   */
  ifStays?: AsyncDisposableStack
}

/** Both functions must be safe to repeat, and should start no feature that does not run. An error counts as a loss. */
export interface Departure {
  /** What only the node itself knows of. A node that may hold it and cannot be asked is removed only as lost. */
  mayHold?: {
    what: string
    /** The default is the roles that run the feature. */
    roles?: readonly Role[]
    /** A limited member holds none of it without one of these actions. */
    need?: Need
  }
  /** Runs on the node that goes. It hands in what it can, and returns the rest. */
  handIn?(node: NodeContext, going: Going): Promise<Loss[]>
  /**
   * Runs afterwards on the full node that makes the change, which in `leave` is the node that goes. It saves what the cell
   * can, and returns what the cell would still lose. A successor has steps of its own instead.
   * Without `isRunning` it must change nothing, because a dry run calls it so.
   */
  takeOver?(node: NodeContext, peerId: string, going: Required<Going> & { isRunning: boolean }): Promise<Loss[]>
}
