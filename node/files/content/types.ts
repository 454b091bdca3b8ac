import type { ComponentLogger, Libp2p, PeerId } from '@libp2p/interface'
import type { Pair } from 'interface-blockstore'
import type { Datastore } from 'interface-datastore'
import type { CID } from 'multiformats/cid'
import type { Push } from '../../../protocols/blocks/index.ts'
import type { CodedError } from '../../../protocols/shared/errors.ts'
import type { Asker, Caller } from '../../base/http/caller.ts'
import type { Service } from '../../base/host/service.ts'
import type { Sublevel } from '../../base/storage/sublevel.ts'
import type { MemberPorts } from './block-service.ts'
import type { PutOptions } from './blocks/index.ts'
import type { BuiltRoots } from './built.ts'
import type { GetBlock } from './dag.ts'
import type { SearchPorts } from './fetch/cell-first.ts'
import type { FetchOptions } from './fetch/fetcher.ts'
import type { StoreHealth } from './health/store-health.ts'
import type { Layout } from './layout.ts'
import type { Lease, LocalPins } from './pins/index.ts'
import type { AddRow, GcRow, LsRow, RepoStatDocument, StatDocument, VerifyRow } from './schemas.ts'

/** Keeps the data of features from a caller that lacks their rights. */
export interface DataGuard {
  /** @throws {CodedError} E_FORBIDDEN */
  requireBlock(cid: CID, signal: AbortSignal): Promise<void>
  /** Checks all that a root links to, before it is pinned, named or computed on. @throws {CodedError} E_FORBIDDEN */
  requireBelow(root: CID, options: { isWhole?: boolean; isNeeded?: boolean }, signal: AbortSignal): Promise<void>
  /** The caller has sent the bytes of this block, so they are no secret to it. `isAlone`: it has not sent those below. */
  noteSent(cid: CID, signal: AbortSignal, options?: { isAlone: boolean }): Promise<void>
  /** Whether the caller has added this root from bytes. */
  isOwn(root: CID, signal: AbortSignal): Promise<boolean>
  /** The caller is about to follow or import a name whose versions somebody outside the cell chooses. */
  noteForeign(name: string, signal: AbortSignal): Promise<void>
}

export interface ContentInit {
  /** Returns the guard of a caller, or undefined if it may read everything. */
  guardOf?: (caller: Caller) => DataGuard | undefined
  /** A running libp2p, which is restarted only together with this service. */
  libp2p: Libp2p
  datastore: Datastore
  blocksPath: string
  /** The sublevel for the index of local pins. */
  pinIndex: Sublevel
  /** Is asked before the index records parts, which a rollback to 0.9.0 could not read. */
  mayShareParts?: () => Promise<boolean>
  /** Holds the records of the roots that this node has built. */
  builtIndex: Sublevel
  /** Holds the damage log and the position of the scrub. */
  healthRecords?: Sublevel
  limits: ContentLimits
  log: ComponentLogger
  /** The disk of the blocks can no longer be trusted: stop the node. */
  onFatal?: (error: CodedError) => void
  /** Gives up a part of the node's reserve if the disk is full. */
  useReserve?: () => Promise<void>
  /** What other members may do with the blocks here; nobody pushes when absent. */
  members?: Omit<MemberPorts, 'lease'>
  search?: SearchPorts
  /** Completes the error for content that nobody has sent. */
  describeAbsence?: (root: CID) => string
  /** Called for each root that this node has come to hold, so that the DHT can be told. */
  provide?: (root: CID) => void
  /** Turns `@NAME[/path]` into `CID[/path]`. */
  resolveName?: NameResolver
  /** Peers that the DHT names as holders; libp2p's content routing when absent. */
  findProviders?: (cid: CID, signal: AbortSignal | undefined) => AsyncIterable<PeerId>
  /** The machine's time, Unix milliseconds. */
  now?: () => number
}

export interface ContentLimits {
  /** Bytes of blocks that are kept, ≥ 0. */
  quotaBytes: number
  /** ≤ 2 MiB, the default. */
  maxBlockBytes?: number
  /** How long a block may take to come from the mesh; default 30 000. */
  blockTimeoutMs?: number
}

export interface OriginOptions extends Pick<
  FetchOptions,
  'isRemote' | 'isReadOnly' | 'isForSending' | 'maySearch' | 'silenceMs' | 'onProblem' | 'onBusy'
> {
  /** The peer ids of likely holders. Those that are connected are asked before a search begins. */
  members?: readonly string[]
}

/** Hooks for the blocks that an `add` creates. */
export interface AddHooks {
  /** Keeps them from gc for longer than the add takes. */
  lease?: Lease
  /** Called for each new block once it is durable here. The add waits for it, and may then free the bytes. */
  onBlock?: (cid: CID, bytes: Uint8Array) => Promise<void>
}

export type NameResolver = (path: string, asker: Asker, at?: string) => Promise<string>

/** Content that the node pins by itself: its epochs. */
export interface YieldingContent {
  /** `pinnedBytes` is the part of `bytes` that pins hold. `budgetBytes` is null where all of it is to be kept. */
  usage(): Promise<{ bytes: number; pinnedBytes: number; budgetBytes: number | null }>
  /** The pinned bytes that `free` can take, as they were last counted. */
  yieldableBytes(): number
  /** @returns whether some of it has left the store */
  free(): Promise<boolean>
}

export interface Content extends Service, ContentOperations {
  /** What is pinned on this node. */
  readonly local: LocalPins
  readonly repo: RepoOperations
  /** Absent in roles that keep no content. */
  readonly health?: StoreHealth
  /** `add` records its own roots. Whoever builds a DAG from bytes with `put` records its root here. */
  readonly built: Pick<BuiltRoots, 'add' | 'find' | 'sweep'>
  add(entries: AsyncIterable<AddEntry>, options: AddOptions, asker: Asker, hooks?: AddHooks): AsyncGenerator<AddRow>
  /** A block that was made here; durable, and held by the lease, when it resolves. @throws {CodedError} E_QUOTA */
  put(cid: CID, bytes: Uint8Array, lease: Lease, options?: PutOptions): Promise<void>
  /** Calls the listener for each new block. @returns a function that ends this */
  onStored(listener: (cid: CID) => void): () => void
  /** Registers blocks that every member may fetch, although no claim covers them yet. */
  openToMesh(isOpen: (cid: CID) => boolean): void
  /** Whether a peer may fetch a block, or learn anything about it. */
  mayServe(peerId: string, cid: CID): Promise<boolean>
  /** Registers content that gives way when a writer finds the store full and a sweep does not help. */
  yieldRoom(content: YieldingContent): void
  /** Returns the guard of the asker. `open` and all that reads a path ask it by themselves. */
  guardOf(asker: Asker): DataGuard | undefined
  /** As `fetching`, but with the rights of the asker. */
  fetchingFor(asker: Asker, options?: FetchOptions): GetBlock
  /** Turns a name into `CID[/path]`. */
  resolveName: NameResolver
  /** CID of `CID[/path]`; what is on the way is fetched. */
  resolve(path: string, asker: Asker): Promise<CID>
  /** As `resolve`, with the means to read what lies below. */
  open(path: string, asker: Asker, options?: Sending): Promise<{ cid: CID; get: GetBlock; signal: AbortSignal }>
  /** As `fetching`, from peers whose multiaddresses are given before all others; they are dialled. */
  fetch(origins: readonly string[], options?: OriginOptions): GetBlock
  listBlocks(signal: AbortSignal): AsyncIterable<Pair>
  /** Whether the block is in the store. */
  has(cid: CID): Promise<boolean>
  /** The bytes of the blocks that members have fetched from this node since it started. */
  readonly servedBytes: number
  /** @returns undefined if the block is not stored */
  sizeOf(cid: CID): Promise<number | undefined>
  /** Whether this peer sends the block when it is asked. A failure counts as no. */
  isHeldBy(peerId: string, cid: CID, signal: AbortSignal): Promise<boolean>
  /**
   * Reads only from the store, and fetches nothing. A `checksum` finds damage at a fraction of the cost of the hash.
   */
  stored(cid: CID, check?: 'checksum', options?: Sending): Promise<Uint8Array | undefined>
  /** The space for pinned blocks, limited by both the quota and the disk. `withYielding` adds what makes way for a write. */
  space(options?: { withYielding: boolean }): Promise<{ freeBytes: number; totalBytes: number }>
  /** A way to get blocks for one operation: from the store, else from the mesh, and then they are stored. */
  fetching(options?: FetchOptions): GetBlock
  /**
   * Sends blocks to another full or light member of the cell, which keeps them for ten minutes after the end.
   *
   * @throws {CodedError} E_BLOCKS_DIAL, E_BLOCKS_UNSUPPORTED
   */
  pushTo(peer: PeerId, signal: AbortSignal): Promise<Push>
  /** Stops holding the blocks of a member's push whose last block is this one, as a pin of it would. */
  endPush(peerId: string, root: string): void
  usage(): Promise<{ usedBytes: number; quotaBytes: number }>
}

export type Sending = Pick<FetchOptions, 'isForSending'>

export interface ContentOperations {
  add(entries: AsyncIterable<AddEntry>, options: AddOptions, asker: Asker): AsyncIterable<AddRow>
  /** Bytes of the file at `CID[/path]`. */
  cat(path: string, options: { offset?: number; length?: number } & Sending, asker: Asker): AsyncIterable<Uint8Array>
  /** Every file and directory under `CID[/path]`, parents before children, for `get`. */
  walk(path: string, asker: Asker, options?: Sending): AsyncIterable<WalkEntry>
  /** A CARv1 of the whole DAG. */
  car(path: string, asker: Asker, options?: Sending): AsyncIterable<Uint8Array>
  ls(path: string, asker: Asker): AsyncIterable<LsRow>
  /** With `shallow` only the root block is read, and its links count with the sizes that it states. */
  stat(path: string, asker: Asker, options?: { shallow?: boolean }): Promise<StatDocument>
}

export interface AddEntry extends FileAttributes {
  path: string
  /** Absent for a directory and a link. */
  content?: AsyncIterable<Uint8Array>
  /** Where a symbolic link leads. */
  link?: string
  /** With `bases`: this directory begins with the entries of that one, which is a base or lies at this place in one. */
  cid?: string
  /** With `bases`: the path is taken out of its directory. */
  isRemoved?: true
}

export interface AddOptions {
  /** The earlier trees that entries may build on. The caller must have checked them with `onBases`. */
  bases?: readonly string[]
  wrapWithDirectory: boolean
  /** The default is the profile unixfs-v1-2025. */
  layout?: Layout
  /** The entries are CAR archives: their blocks are stored as they are. */
  car?: true
  /** An archive may not rely on blocks that the node already has. */
  isSelfContained?: true
  /** Called once for each archive. */
  watchArchive?: () => Promise<ArchiveWatch>
}

/** Sees the blocks of an archive that is being imported. */
export interface ArchiveWatch {
  beforeStore(cid: CID, bytes: Uint8Array): Promise<void>
  /** Also called when the import fails. */
  end(): Promise<void>
}

export interface BlockSink {
  put(cid: CID, bytes: Uint8Array): unknown
}

/** What UnixFS may store with a file. A field is absent if it was not stored. */
export interface FileAttributes {
  mode?: number
  /** Unix seconds as a decimal number with up to nine places, which is more than a `number` holds. */
  mtime?: string
}

export interface WalkEntry extends FileAttributes {
  path: string
  cid: string
  type: 'file' | 'directory' | 'symlink'
  size: number
  content?: AsyncIterable<Uint8Array>
  /** Where a symbolic link leads. */
  link?: string
}

export interface RepoOperations {
  stat(): Promise<RepoStatDocument>
  /** One row of progress after each step, the last one with `done: true`. Reads and writes go on meanwhile. */
  gc(signal: AbortSignal): AsyncIterable<GcRow>
  /** Every block of the store against its hash; `repair` fetches from replicas what is damaged. */
  verify(options: { repair: boolean }, signal: AbortSignal): AsyncIterable<VerifyRow>
}

declare module '../../base/host/node-context.ts' {
  interface Parts {
    content: Content
  }
  interface Operations {
    repo: RepoOperations
  }
}
