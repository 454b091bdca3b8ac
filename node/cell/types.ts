import type { FeatureRequest, Mark, Tree } from '../../consensus/cell-state/index.ts'
import type { Service } from '../host/service.ts'
import type { Request } from './commands.ts'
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
} from './schemas.ts'

/** The cell as the rest of the node sees it. */
export interface CellService extends Service {
  readonly status: CellStatusDocument
  /** Linearizable unless `stale`. @throws CodedError E_NO_QUORUM */
  members(options?: { stale?: boolean }): Promise<CellMemberRow[]>
  /** Hands leadership over, to the fittest when nobody is named. @throws CodedError E_NO_QUORUM, E_MEMBER_UNKNOWN */
  transfer(to?: string): Promise<{ leader: string }>
  /** Takes a snapshot now. */
  snapshot(): Promise<{ index: number; root: string }>
  /** Takes a member's vote and revokes its certificate: it is hung up on and refused. @throws CodedError E_NO_QUORUM, E_OUTCOME_UNKNOWN, E_MEMBER_UNKNOWN, E_MEMBER_LAST */
  remove(peerId: string, reason: string): Promise<void>
  /** Gives a member the right `issue`. @throws CodedError as remove, and E_MEMBER_OUTDATED, E_GRANTS_FULL */
  grant(peerId: string): Promise<void>
  /** This node's own vote goes to the others; its leadership first. @throws CodedError as remove */
  leave(): Promise<void>
  /** Sets or (null) drops a label of a member. @throws CodedError E_NO_QUORUM, E_OUTCOME_UNKNOWN, E_MEMBER_UNKNOWN, E_LABELS_FULL */
  setLabel(peerId: string, key: string, value: string | null): Promise<void>
  /** Has a member get no more copies and those that it has moved elsewhere, or takes that back. @throws CodedError as setLabel */
  drain(peerId: string, on: boolean): Promise<void>
  /** Told of every change of leader, configuration or members; and of each flush of the log. */
  readonly observe: {
    onChange?: () => void
    onFlush?: (flush: { ms: number; bytes: number; entries: number }) => void
    /** proposal to result, milliseconds */
    onCommit?: (ms: number) => void
  }
}

/** The agreed state, for those services of the node that live by it. */
export interface CellState {
  /** as applied here */
  readonly tree: Tree
  readonly applied: number
  readonly isLeader: boolean
  /** Resolves when the tree holds all that was agreed at the call. @throws {CodedError} E_NO_QUORUM */
  read(): Promise<void>
  /**
   * @param request - of a feature's command: made by `requestOf`
   * @throws {CodedError} E_NO_QUORUM, E_OUTCOME_UNKNOWN, E_CELL_BUSY, E_MEMBER_OUTDATED, or the code of a refusal
   */
  submit(request: Request | FeatureRequest): Promise<unknown>
  /**
   * Told the keys of the state that changed, after each turn.
   *
   * @param onReplaced - a leader's state took the place of the one here: anything may have changed, and no key is told
   * @returns what ends it
   */
  subscribe(listener: (keys: readonly string[]) => void, onReplaced: () => void): () => void
}

/** As a full node has it: with the state that the cell last attested to the mesh, where this process has applied that. */
export interface AttestingState extends CellState {
  readonly attested: Mark | undefined
}

/**
 * What the cell of a node can be asked. A member is named by its peer id or its name.
 *
 * On a node whose role has no cell every method throws E_NOT_IN_ROLE, with the nodes to ask as its hint. Without a
 * quorum all but `status` and stale reads throw E_NO_QUORUM: nothing was changed; or E_OUTCOME_UNKNOWN.
 */
export interface CellOperations {
  status(): CellDocument
  /** Linearizable unless `stale`: then what this node has applied. */
  members(options: { stale: boolean }): Promise<CellMemberRow[]>
  /**
   * Takes the member's vote and revokes its certificate, for good.
   *
   * @throws {CodedError} also E_MEMBER_UNKNOWN, E_MEMBER_LAST; E_INVALID_INPUT for this node itself, which leaves
   */
  remove(member: string, reason: string): Promise<RemovalDocument>
  /** Gives a member the right `issue`. @throws {CodedError} also E_MEMBER_UNKNOWN, E_MEMBER_OUTDATED */
  grant(member: string): Promise<GrantDocument>
  /** @param value - null drops the label */
  label(member: string, key: string, value: string | null): Promise<LabelDocument>
  /** Gives it no more copies and has those that it has moved elsewhere (`on`), or takes that back. */
  drain(member: string, on: boolean): Promise<DrainDocument>
  /** @param to - the fittest unless told */
  transfer(to?: string): Promise<LeaderDocument>
  snapshot(): Promise<{ index: number; root: string }>
  /**
   * Has the copies of this node moved elsewhere where `drain`, hands leadership and vote over, then stops the node. It
   * runs on and is drained no more where that fails or is broken off.
   *
   * @returns how many copies are left, whenever that changes; at the end which cell was left
   * @throws {CodedError} E_MEMBER_LAST, E_DRAIN_SHORT, E_DRAIN_STALLED
   */
  leave(options: LeaveOptions, signal: AbortSignal): AsyncIterable<LeaveRow>
}
