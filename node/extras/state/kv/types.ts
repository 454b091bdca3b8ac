import type * as kv from '../../../../consensus/kv/index.ts'
import type { Caller } from '../../../base/http/caller.ts'

export interface WatchRequest extends kv.KeyRange {
  /** The first revision to report. The default is the next one. */
  readonly startRevision?: number | undefined
  readonly noPut?: boolean | undefined
  readonly noDelete?: boolean | undefined
  readonly prevKv?: boolean | undefined
  /** Sends a response without events every five seconds. */
  readonly progressNotify?: boolean | undefined
  /** Ends the watch with E_NO_QUORUM when the node has known no leader for five seconds. */
  readonly requireLeader?: boolean | undefined
}

export interface WatchEvent {
  readonly type: 'put' | 'delete'
  /** A deletion has only the key and `modRevision`. */
  readonly kv: kv.KeyValue
  readonly prevKv?: kv.KeyValue
}

/** The events of one revision are never split between responses. */
export interface WatchResponse {
  /** In the first response this is the store's revision. In later ones, all events up to it have been sent. */
  readonly revision: number
  readonly events: readonly WatchEvent[]
  /** Marks the first response. */
  readonly created?: true
  /** Marks the last response of a watch that needs compacted history. A new watch can start at this revision. */
  readonly compactRevision?: number
  /** Marks the last response of a watch that was read too slowly. A new watch from this revision misses nothing. */
  readonly resumeRevision?: number
}

export interface Watch {
  /** Throws E_ABORTED, or the signal's reason, when the signal aborts. */
  readonly responses: AsyncIterable<WatchResponse>
  /** Asks for a response without events, which follows all earlier events. */
  requestProgress(): void
}

export interface LeaseState {
  readonly revision: number
  readonly id: kv.LeaseId
  /** The remaining seconds. */
  readonly ttl: number
  readonly grantedTtl: number
  readonly keys: readonly Uint8Array[]
}

export interface StoreStatus {
  readonly revision: number
  /** 0 before the first compaction. */
  readonly compactRevision: number
  readonly keys: number
  readonly bytes: number
  readonly historyBytes: number
  readonly leases: number
  readonly isFull: boolean
  /** The limits of `keys` and `bytes`. */
  readonly maxKeys: number
  readonly quotaBytes: number
}

/** The size of the cell's files on one node, before and after a defragmentation. */
export interface Defragmented {
  readonly bytesBefore: number
  readonly bytes: number
}

/** What a store can be asked, apart from watching. */
export type Call =
  | Exclude<kv.Request, { type: 'sweep' | 'checkpoint' }>
  | { readonly type: 'timeToLive'; readonly id: kv.LeaseId; readonly keys: boolean }
  | { readonly type: 'advance'; readonly revision: number }
  | { readonly type: 'leases' }
  | { readonly type: 'status' }

export interface Answers {
  range: kv.RangeResponse
  put: kv.PutResponse
  deleteRange: kv.DeleteRangeResponse
  txn: kv.TxnResponse
  compact: { readonly revision: number }
  advance: { readonly revision: number }
  grant: LeaseState
  renew: LeaseState
  revoke: { readonly revision: number }
  timeToLive: LeaseState
  leases: { readonly revision: number; readonly leases: readonly kv.LeaseId[] }
  status: StoreStatus
}

/** The keys of the cell without any check of rights: on a full node its own copy, on a light node a full node's. */
export interface Store {
  /**
   * @param subject - limits the call to the leases of this subject
   * @param mayList - lets a long list of keys be answered with a listing
   */
  call<C extends Call>(call: C, subject?: string, mayList?: boolean): Promise<Answers[C['type']]>
  watch(request: WatchRequest, signal: AbortSignal): Watch
}

/**
 * The keys of the cell, in the shape of etcd's API. Every method checks the caller's rights and the cell's policy.
 * Errors are `CodedError`s with the codes of `errors.ts`, E_FORBIDDEN, E_READ_ONLY, or those of `CellState.submit`.
 * A missing lease is always E_KV_LEASE_NOT_FOUND, also where etcd answers with a TTL of 0 or -1.
 */
export interface KeyService {
  range(caller: Caller, request: kv.RangeRequest): Promise<Answers['range']>
  put(caller: Caller, request: kv.PutRequest): Promise<Answers['put']>
  deleteRange(caller: Caller, request: kv.DeleteRangeRequest): Promise<Answers['deleteRange']>
  txn(caller: Caller, request: kv.TxnRequest): Promise<Answers['txn']>
  compact(caller: Caller, revision: number): Promise<Answers['compact']>
  /** Moves a store that is behind `revision` past it, and discards its history. */
  advance(caller: Caller, revision: number): Promise<Answers['advance']>
  /** Returns the room of deleted keys and compacted history to this node's disk. */
  defragment(caller: Caller): Promise<Defragmented>
  /** Runs an operation whose answer may be larger than the memory. The caller must read each `listing` in the answer. */
  withListings<C extends kv.Operation>(caller: Caller, operation: C): Promise<Answers[C['type']]>
  watch(caller: Caller, request: WatchRequest, signal: AbortSignal): Watch
  /** @param id - chosen at random if it is omitted or empty */
  leaseGrant(caller: Caller, ttl: number, id?: kv.LeaseId): Promise<LeaseState>
  leaseRevoke(caller: Caller, id: kv.LeaseId): Promise<Answers['revoke']>
  leaseKeepAlive(caller: Caller, id: kv.LeaseId): Promise<LeaseState>
  leaseTimeToLive(caller: Caller, id: kv.LeaseId, keys?: boolean): Promise<LeaseState>
  leases(caller: Caller): Promise<Answers['leases']>
  /** Reads the local copy, so it works without a quorum. */
  status(caller: Caller): Promise<StoreStatus>
}
