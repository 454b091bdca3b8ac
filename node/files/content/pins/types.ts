import type { CID } from 'multiformats/cid'
import type { GcRow, VerifyRow } from '../schemas.ts'
import type { GetBlock } from '../dag.ts'

/** What the index needs of the block store. Blocks are known by their multihash, whatever the codec. */
export interface PinStore {
  has(cid: CID): Promise<boolean>
  sizeOf(cid: CID): Promise<number | undefined>
  /** Whether `has` denies the block only because its last read failed. */
  isUnreadable?(cid: CID): boolean
  /** Whether blocks are known to be lost, but not yet which. */
  readonly isSearching?: boolean
  /** Whether the comparison of the start goes on in the background. Until it ends, a pin's record may not tell of a loss. */
  readonly isComparing?: boolean
  /** Reads the packs that somebody else has changed. */
  reviewPacks?(signal: AbortSignal): Promise<void>
  /** The size of a block that was just made durable. */
  freshSizeOf?(cid: CID): number | undefined
  /** How many blocks were read so far: gc makes way where somebody reads. */
  readonly reads?: number
  /** Checks the hash. @throws {CodedError} E_CONTENT_NOT_FOUND, E_BLOCK_CORRUPT, E_BLOCK_UNREADABLE */
  get(cid: CID): AsyncIterable<Uint8Array>
  /** Resolves when the block is durable, also when it was there. A damaged one is replaced. */
  put(cid: CID, bytes: Uint8Array, options?: { isJustRead: boolean }): Promise<unknown>
  /** As `put`, for distinct blocks that share one sync. */
  putRun(blocks: readonly { cid: CID; bytes: Uint8Array }[], options?: { isJustRead: boolean }): Promise<void>
  delete(cid: CID): Promise<void>
  /** The total size of all blocks. Without this method, no room is made for a pin. */
  usedBytes?(): Promise<number>
  /** Each CID must appear once. Missing blocks are ignored. @returns the bytes that need no `reclaim`, unless all do */
  deleteAll(cids: readonly CID[]): Promise<number | void>
  /** Returns the space of deleted blocks to the disk. @returns false if the disk has prevented some of it */
  reclaim?(options: { isThorough: boolean; signal: AbortSignal; onFreed?: (bytes: number) => void }): Promise<boolean>
  /** A page in a stable order (by multihash, for speed alone), after the block with this multihash. */
  list(page: { after?: Uint8Array; limit: number }): Promise<{ cid: CID; bytes: number }[]>
}

export type LocalPinState = 'pinning' | 'pinned' | 'failed'

/** A pin as this node holds it. */
export interface LocalPin {
  /** As it was given: CIDs of version 0 and 1 of one block are two pins. */
  cid: string
  mode: PinMode
  state: LocalPinState
  /** Distinct blocks that are durable and counted, and their bytes. */
  blocks: number
  bytes: number
  /** Milliseconds since 1970 when `state` was entered. */
  since: number
  /** Set in the state `failed`. */
  error?: { code: string; message: string }
  /** Set while a copy that was whole waits for its repair. */
  wasWhole?: true
}

export interface PinWalkProgress {
  blocks: number
  bytes: number
  /** As the root states it (repeated blocks counted again); null where it states nothing. */
  totalBytes: number | null
  /** The block that has been waited for longest. */
  missing?: string
}

export interface PinWalkOptions {
  /** Nobody waits for this pin, so it fetches few blocks at a time and delays nothing else. */
  isBackground?: boolean | undefined
  mode: PinMode
  /** Fetches what is missing; ends when its signal aborts. */
  get: GetBlock
  /** Pins with the same source ask the same peers, so the `get` of one may fetch the blocks of the others. */
  source?: string
  signal: AbortSignal
  onProgress?: (progress: PinWalkProgress) => void
}

export interface VerifyOptions {
  /** Puts back what is damaged or missing, by `get`, which must not read the store. */
  repair: boolean
  get?: GetBlock
  signal: AbortSignal
}

/** Keeps blocks from gc until it is released. It exists only in memory, so a crash drops it. */
export interface Lease {
  /** Resolves when gc cannot take the block any more: await it before the block is put or looked for. */
  add(cid: CID): Promise<void>
  release(): void
}

/** What is held here, exact after every crash. */
export interface HeldStat {
  pins: Record<LocalPinState, number>
  /** Distinct blocks of all pins; what the store has beyond is what gc would free (or is leased). */
  blocks: number
  bytes: number
}

export interface LocalPins {
  /** Goes on, in the background, with what a crash left half unpinned. */
  open(): Promise<void>
  /** Ends what runs; a pin that was under way stays `pinning`. Idempotent. */
  close(): Promise<void>
  /**
   * Resolves when every block is durable here, counted, and `pinned` is on disk. Again after a crash or a failure, it
   * goes on where it stopped; for a complete pin it returns at once.
   *
   * @throws {CodedError} E_CODEC_UNSUPPORTED, E_DAG_TOO_LARGE, E_CONTENT_MALFORMED, E_HASH_UNSUPPORTED, and what `get`
   *   and the store throw; then the state is `failed`, and what is here stays held until `unpin`
   */
  pin(cid: CID, options: PinWalkOptions): Promise<LocalPin>
  /** Stops a running `pin` of the same CID, and never reads a block. It does nothing for an unknown pin. */
  unpin(cid: CID): Promise<void>
  /**
   * Announces a future pin. Until it is pinned or unpinned, gc spares its stored blocks. This is kept only in memory.
   */
  expect(cid: string): void
  /** Sets the source of further future pins, of which there are too many to keep in memory. Each sweep reads it once. */
  listExpected(roots: () => AsyncIterable<string>): void
  /** Tells the running sweeps that the source of `listExpected` has gained a root. */
  expectListed(cid: string): void
  /** While a loss is being traced, a pin is `pinned` only if the store has all its blocks. */
  get(cid: CID): Promise<LocalPin | undefined>
  /** In the order of the CIDs' bytes. */
  list(page: { after?: string; limit: number }): Promise<LocalPin[]>
  /**
   * Each block once, by multihash, so that a random `after` gives a random place. Each page may cost a pass over the pin.
   *
   * @param page.after - multihash of the last one, or any bytes
   */
  blocksOf(cid: CID, page: { after?: Uint8Array; limit: number }): Promise<CID[]>
  /** Yields each block of a pin once, in pages and in no order. */
  allBlocksOf(cid: CID, signal?: AbortSignal): AsyncIterable<CID[]>
  /** Returns the bytes of the distinct blocks of some pins, and those that unpinning them, or only `going`, would leave to gc. */
  measure(
    roots: readonly CID[],
    signal: AbortSignal,
    going?: readonly CID[],
  ): Promise<{ bytes: number; ownBytes: number }>
  /** Yields the blocks of a DAG that are in the store and can be reached from its root. Nothing is fetched. */
  storedBelow(root: CID, signal: AbortSignal): AsyncIterable<CID>
  /** Whether a pin holds the block. */
  isPinned(cid: CID): Promise<boolean>
  /** Returns a test of whether a pin other than that of `root` holds a block. It is meant for one pass over a DAG. */
  pinnedBeside(root: CID): (cid: CID) => Promise<boolean>
  /** The size of a block that a pin holds, or undefined for any other block. It works before `open`. */
  pinnedBytes(cid: Pick<CID, 'multihash'>): Promise<number | undefined>
  /** Whether a pin or a lease holds the block. */
  isHeld(cid: CID): Promise<boolean>
  /** Whether the store has the block, held or not, even if its last read failed. */
  isStored(cid: CID): Promise<boolean>
  hold(): Lease
  /** To be called by the store for each new block: gc spares what came after it began. */
  stored(cid: CID): void
  /**
   * The store calls this for each block that it found damaged. Every pin that needs the block is then incomplete.
   */
  damaged(cid: CID): void
  /** Calls the listener after each `damaged`, whether or not a pin holds the block. */
  onDamaged(listener: (block: CID) => void): void
  /** Handles each pinned block that the store does not list as `damaged` does. The bounds are multihashes. */
  findUnlisted(range: { after?: Uint8Array | undefined; last?: Uint8Array | undefined }): Promise<void>
  /** Resolves when the pins of all damaged blocks have been found. */
  traced(): Promise<void>
  /** Whether some pin may not know of its loss. After `close`, this says whether the next start must find out. */
  readonly isTracing: boolean
  /** Whether `list` and `stat` may still count a pin as whole that is not. `get` never does. */
  readonly isChecking: boolean
  /** Before the first `pin`: fails each pin that lacks a block in the store. @returns how many did not know that */
  recheck(): Promise<number>
  /** Calls the listener of `onLost` for each failed pin that has been whole, because its blocks may be back. */
  retryBroken(): Promise<void>
  /** Every gc waits for `isKnown`, and fails with it: nothing is collected while it is in doubt what must be kept. */
  guardGc(isKnown: () => Promise<void>): void
  /**
   * Calls the listener for each pin that has lost a block and is now `failed`. Pinning it again fetches what is
   * missing.
   */
  onLost(listener: (root: CID) => void): void
  /** Calls the listener for each root after this node has unpinned it. */
  onUnpinned(listener: (root: CID) => void): void
  /** Removes blocks that nothing holds, for a writer that found the store full. @returns whether there is more room */
  makeRoom(): Promise<boolean>
  /** Removes the blocks below these roots that nothing holds, and no others. */
  discard(roots: readonly CID[]): Promise<void>
  /** @throws {CodedError} E_GC_RUNNING */
  gc(signal: AbortSignal): AsyncGenerator<GcRow>
  /**
   * Verifies one pin, or the whole store and all pins. A missing block is handled as by `damaged`.
   * @throws {CodedError} E_PIN_UNKNOWN
   */
  verify(cid: CID | undefined, options: VerifyOptions): AsyncGenerator<VerifyRow>
  stat(): Promise<HeldStat>
}

export type PinMode = 'recursive' | 'direct'
