import type { FeatureRequest, Mark, Tree } from '../../../consensus/cell-state/index.ts'
import type { Service } from '../../base/host/service.ts'
import type { Request } from './commands.ts'
import type { GenerationWatch } from './recovery/generation-watch.ts'
import type {
  CellDocument,
  CellMemberRow,
  CellStatusDocument,
  DrainDocument,
  GrantDocument,
  LabelDocument,
  LeaderDocument,
  LeaveOptions,
  LeaveRow,
  RemovalDocument,
  SleepsDocument,
} from './schemas.ts'

/**
 * Decides what a removal waits for. A `stolen` member goes in any case, and is asked nothing. One that is `removed` stays
 * while data would be lost, or while it runs and the chain would halt without it. One that is `lost` gives up the data
 * that cannot be handed in. One that is `replaced` has handed in to its successor, and stays while the chain needs it.
 */
export type Parting = 'stolen' | 'lost' | 'removed' | 'replaced'

/** What the caller of a removal does between its steps. If one of them throws, the removal stops there. */
export interface RemovalHooks {
  /** Ends the wait for the node's data. */
  signal: AbortSignal
  /** Runs after the wait for the chain, while the member still has its vote. */
  confirm?(): Promise<void>
  /** Runs when the member can commit nothing more, but can still connect. */
  settle?(): Promise<void>
}

export interface Terms {
  /** What cannot be handed in is given up. */
  isLost: boolean
  signal: AbortSignal
}

export interface Clearance {
  /** Describes what could not be handed in. */
  givenUp: string[]
  /** Lets the node go on as before, because it stays after all. */
  cancel(): Promise<void>
}

/** The service of the feature `departures`. */
export interface DepartureGuard {
  /**
   * Has every feature hand in what only this node has. The node then acknowledges nothing that it could not hand in.
   *
   * @throws {CodedError} E_MEMBER_ONLY_COPY if data would be lost; for this node also a feature's own code
   */
  clear(peerId: string, terms: Terms): Promise<Clearance>
  /** Lists what `clear` would have to save or give up, and changes nothing. @throws {CodedError} as `clear` */
  foresee(peerId: string, terms: Terms): Promise<string[]>
  /** Has the other operators remove this cell, which has no vote. @returns the first failure */
  askToGo(signal: AbortSignal): Promise<unknown>
}

export interface Leaving extends Terms {
  /** Moves the copies that the last hand-in has stored on this node, and then calls `go`. */
  drainThen(go: () => Promise<void>): Promise<void>
}

/** The cell as the rest of the node sees it. */
export interface CellService extends Service {
  readonly status: Omit<CellStatusDocument, 'stateRoot'>
  /** The root needs a fold of all that has changed, so it is no part of `status`, which many tasks read. */
  stateRoot(): Promise<Pick<CellStatusDocument, 'stateRoot' | 'appliedIndex'>>
  /** The other generations of this cell that are connected. */
  readonly generations: Pick<GenerationWatch, 'list' | 'overrule'>
  /** Linearizable unless `stale`. @throws CodedError E_NO_QUORUM */
  members(options?: { stale?: boolean }): Promise<CellMemberRow[]>
  /**
   * Transfers leadership, by default to the most up-to-date voter.
   *
   * @throws CodedError E_NO_QUORUM, E_MEMBER_UNKNOWN
   */
  transfer(to?: string): Promise<{ leader: string }>
  /** Takes a snapshot now. */
  snapshot(): Promise<{ index: number; root: string }>
  /** Takes a snapshot, and returns the space of all that came before it to the file system. @throws CodedError E_CELL_BUSY */
  defragment(): Promise<void>
  /**
   * Removes a member and revokes its certificate, after which its connections are closed and refused.
   *
   * @returns what was given up with a member that is lost
   * @throws CodedError E_NO_QUORUM, E_OUTCOME_UNKNOWN, E_MEMBER_UNKNOWN, E_MEMBER_LAST, E_MEMBER_NEEDED, E_MEMBER_ONLY_COPY, E_TIMEOUT
   */
  remove(peerId: string, reason: string, parting: Parting, hooks: RemovalHooks): Promise<string[]>
  /** The dry run of `remove`. */
  foresee(peerId: string, terms: Terms): Promise<NonNullable<RemovalDocument['foreseen']>>
  /** Has the cell store its roster. @throws CodedError E_NO_QUORUM, E_OUTCOME_UNKNOWN */
  requireRoster(): Promise<void>
  /** Gives a member the right `issue`. @throws CodedError E_NO_QUORUM, E_OUTCOME_UNKNOWN, E_MEMBER_UNKNOWN */
  grant(peerId: string): Promise<void>
  /** Checks that the cell can do without this node's vote and data now, apart from its copies. @throws CodedError as remove */
  requireMayLeave(terms: Terms): Promise<void>
  /**
   * Removes this node from the voters, after transferring leadership if it is the leader.
   *
   * @param how - `at once` gives up all that only this node has
   * @returns what was given up after the hand-in
   * @throws CodedError as remove
   */
  leave(how: Leaving | 'at once'): Promise<string[]>
  /** Sets or (null) drops a label of a member. @throws CodedError E_NO_QUORUM, E_OUTCOME_UNKNOWN, E_MEMBER_UNKNOWN, E_LABELS_FULL */
  setLabel(peerId: string, key: string, value: string | null): Promise<void>
  /**
   * Starts or stops draining a member. A draining member gets no new copies, and its copies move elsewhere.
   *
   * @throws CodedError as setLabel
   */
  drain(peerId: string, on: boolean): Promise<void>
  /** Marks a member as one that sleeps, or as always on. @throws CodedError as remove, and E_TIMEOUT */
  setSleeps(peerId: string, on: boolean): Promise<void>
  /** Hooks for changes of leader, configuration or members, and for each flush of the log. */
  readonly observe: {
    onChange?: () => void
    onFlush?: (flush: { ms: number; bytes: number; entries: number }) => void
    /** Receives the time from a proposal to its result. */
    onCommit?: (ms: number) => void
  }
}

/** The agreed state, for the services that depend on it. */
export interface CellState {
  /** The state as applied on this node, which may be stale. */
  readonly tree: Tree
  readonly applied: number
  readonly isLeader: boolean
  /**
   * Resolves when the tree includes everything that was committed before the call.
   *
   * @throws {CodedError} E_NO_QUORUM
   */
  read(): Promise<void>
  /**
   * @param request - a core request, or a feature's request from `requestOf`
   * @throws {CodedError} E_NO_QUORUM, E_OUTCOME_UNKNOWN, E_CELL_BUSY, E_MEMBER_OUTDATED, or the code of a refusal
   */
  submit(request: Request | FeatureRequest): Promise<unknown>
  /**
   * Checks that `submit` would propose a command of this type. Call it before work that is useless without the command.
   *
   * @throws {CodedError} E_MEMBER_OUTDATED, E_CELL_CLOCK
   */
  requireKnown(type: string): Promise<void>
  /**
   * Calls the listener with the changed keys after each turn.
   *
   * @param onReplaced - called when a snapshot is installed; any key may have changed, and none is reported
   * @param hearsAnnex - whether the listener also gets the rows of the users' keys, of which a turn may change thousands
   * @returns a function that unsubscribes
   */
  subscribe(listener: (keys: readonly string[]) => void, onReplaced: () => void, hearsAnnex?: boolean): () => void
}

/** Adds the state that the cell last attested to the chain, if this process has applied that entry. */
export interface AttestingState extends CellState {
  readonly attested: Mark | undefined
  /**
   * Checks that `tree` lacks nothing that is older than `CURRENT_MS`: the cell has confirmed it within that time, or no
   * quorum exists without this node. Unlike `read`, it rarely waits.
   *
   * @returns undefined if that is known at once, and otherwise a promise that may reject with E_NO_QUORUM
   */
  requireCurrent(): Promise<void> | undefined
  readonly lacksLeader: boolean
  /** Like `attested`, but it does not wait for the fold, so nobody may ask for its root. */
  readonly newestAttested: Mark | undefined
  /** Returns the present state or a later one, whose root can be asked for without holding up the event loop. */
  folded(): Promise<Mark>
  /** The Raft term and the leader's Raft id, which is 0 while this node knows no leader. */
  readonly leadership: { readonly term: number; readonly leader: number }
}

/**
 * The operations on a node's cell. A member is identified by its peer id or its name.
 *
 * If the node's role has no cell, every method throws E_NOT_IN_ROLE. Without a quorum, all methods except `status` and
 * stale reads throw E_NO_QUORUM (nothing was changed) or E_OUTCOME_UNKNOWN.
 */
export interface RosterRow {
  peerId: string
  name: string
  role: string
  cell: string
  addresses: string[]
}

export interface CellOperations {
  /** Lists the other members in this node’s copy of the roster. Only a full node has one. */
  roster(): RosterRow[]
  proveMember(peerId: string, root: string, isOutsider: boolean): Promise<readonly Uint8Array[]>
  status(): Promise<CellDocument>
  /** The read is linearizable, unless `stale` asks for this node's local state. */
  members(options: { stale: boolean }): Promise<CellMemberRow[]>
  /**
   * Removes the member and permanently revokes its certificate.
   *
   * @throws {CodedError} also E_MEMBER_UNKNOWN, E_MEMBER_LAST, E_MEMBER_ONLY_COPY; E_INVALID_INPUT for this node, which must use `leave`
   */
  remove(
    member: string,
    reason: string,
    parting: Exclude<Parting, 'replaced'>,
    signal: AbortSignal,
    isDryRun?: boolean,
  ): Promise<RemovalDocument>
  /** Gives a member the right `issue`. @throws {CodedError} also E_MEMBER_UNKNOWN */
  grant(member: string): Promise<GrantDocument>
  /** @param value - null drops the label */
  label(member: string, key: string, value: string | null): Promise<LabelDocument>
  /** Starts or stops draining a member. A draining member gets no new copies, and its copies move elsewhere. */
  drain(member: string, on: boolean): Promise<DrainDocument>
  /** A member that sleeps keeps copies, but has no vote. @throws {CodedError} also E_MEMBER_LAST */
  setSleeps(member: string, on: boolean): Promise<SleepsDocument>
  /** Sets how many members may vote. */
  limitVoters(most: number): Promise<{ most: number; voters: number }>
  /** @param to - by default the most up-to-date voter */
  transfer(to?: string): Promise<LeaderDocument>
  snapshot(): Promise<{ index: number; root: string }>
  /**
   * Drains this node if `drain` is set, gives up its leadership and vote, and stops it. If that fails or is cancelled,
   * the node keeps running and stops draining.
   *
   * @returns the number of remaining copies whenever it changes, and finally the name of the cell
   * @throws {CodedError} E_MEMBER_LAST, E_MEMBER_NEEDED, E_DRAIN_SHORT, E_DRAIN_STALLED, E_TIMEOUT
   */
  leave(options: LeaveOptions, signal: AbortSignal): AsyncIterable<LeaveRow>
}

declare module '../../base/host/node-context.ts' {
  interface EarlyContext {
    /** Undefined in roles that take no part in a cell. */
    cell: CellService | undefined
    /** Reads the cell's agreed state, changes it by commands, and reports its changes. */
    cellState: AttestingState | undefined
  }
  interface Operations {
    cell: CellOperations
  }
}
