/** The requests and answers of etcd's v3 API, with the same names. Absent fields have protobuf's default values. */
type Optional<T> = { readonly [K in keyof T]?: T[K] | undefined }

/** The 64 bits of a lease's id as 16 lower-case hexadecimal digits. The empty string means no lease. */
export type LeaseId = string

/** Without `rangeEnd` this is one key. With the single byte 0 as `rangeEnd`, it is all keys from `key` on. */
export type KeyRange = { readonly key: Uint8Array } & Optional<{ rangeEnd: Uint8Array }>

export type RangeRequest = KeyRange &
  Optional<{
    limit: number
    revision: number
    sortOrder: 'none' | 'ascend' | 'descend'
    sortTarget: 'key' | 'version' | 'create' | 'mod' | 'value'
    /** Reads this node's own copy, without a quorum. */
    serializable: boolean
    keysOnly: boolean
    countOnly: boolean
    minModRevision: number
    maxModRevision: number
    minCreateRevision: number
    maxCreateRevision: number
  }>

export type PutRequest = { readonly key: Uint8Array } & Optional<{
  value: Uint8Array
  lease: LeaseId
  /** The key is deleted after this many seconds, unless it is put again. etcd has no such field. */
  ttl: number
  prevKv: boolean
  ignoreValue: boolean
  ignoreLease: boolean
}>

export type DeleteRangeRequest = KeyRange & Optional<{ prevKv: boolean }>

export type Compare = KeyRange & { readonly result: 'equal' | 'greater' | 'less' | 'notEqual' } & (
    | { readonly target: 'version' | 'create' | 'mod'; readonly number: number }
    | { readonly target: 'value'; readonly value: Uint8Array }
    | { readonly target: 'lease'; readonly lease: LeaseId }
  )

export interface TxnRequest {
  readonly compare: readonly Compare[]
  readonly success: readonly Operation[]
  readonly failure: readonly Operation[]
}

export type Operation =
  | ({ readonly type: 'range' } & RangeRequest)
  | ({ readonly type: 'put' } & PutRequest)
  | ({ readonly type: 'deleteRange' } & DeleteRangeRequest)
  | ({ readonly type: 'txn' } & TxnRequest)

/** Everything that goes through the log. */
export type Request =
  | Operation
  | { readonly type: 'compact'; readonly revision: number }
  | { readonly type: 'grant'; readonly id: LeaseId; readonly ttl: number }
  | { readonly type: 'renew'; readonly id: LeaseId }
  /** The leader expires a lease by naming the renewal that it has seen. A later renewal then keeps the lease. */
  | { readonly type: 'revoke'; readonly id: LeaseId; readonly renewed?: number | undefined }
  /** The leader records the time that a lease has left, unless the lease was renewed again. */
  | { readonly type: 'checkpoint'; readonly id: LeaseId; readonly renewed: number; readonly remainingMs: number }
  /** Deletes hidden and expired keys, compacted history and abandoned parts. */
  | { readonly type: 'sweep' }

export interface KeyValue {
  readonly key: Uint8Array
  readonly value: Uint8Array
  readonly createRevision: number
  readonly modRevision: number
  readonly version: number
  readonly lease: LeaseId
  /** Unix milliseconds; 0 for a key without a TTL. */
  readonly expires: number
}

/**
 * Reads a long list of keys in pages, and gives the same keys each time. An answer that has a listing has an empty array.
 *
 * @param sizesOnly - the values need only have the right lengths
 */
export type Listing = (sizesOnly?: boolean) => AsyncIterable<readonly KeyValue[]>

export interface RangeResponse {
  readonly revision: number
  readonly kvs: readonly KeyValue[]
  readonly listing?: Listing
  readonly more: boolean
  readonly count: number
}

export interface PutResponse {
  readonly revision: number
  readonly prevKv?: KeyValue
}

export interface DeleteRangeResponse {
  readonly revision: number
  readonly deleted: number
  readonly prevKvs: readonly KeyValue[]
  readonly listing?: Listing
}

export interface TxnResponse {
  readonly revision: number
  readonly succeeded: boolean
  readonly responses: readonly OperationResponse[]
}

export type OperationResponse =
  | ({ readonly type: 'range' } & RangeResponse)
  | ({ readonly type: 'put' } & PutResponse)
  | ({ readonly type: 'deleteRange' } & DeleteRangeResponse)
  | ({ readonly type: 'txn' } & TxnResponse)
