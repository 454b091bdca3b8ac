/**
 * Content is a store of blocks by their hash, and four things around it.
 *
 * 1. `add` cuts files into blocks (`add.ts`), and stores each under a lease.
 * 2. A lease or a local pin (`pins/`) keeps a block. A collection of garbage may delete any other.
 * 3. `cat`, `walk`, `ls` and `stat` follow the links from a root. They read each block through the fetcher (`fetch/`), which
 *    takes it from the store, or else from a peer and checks its hash.
 * 4. The block service and bitswap give blocks to the peers that may read them.
 *
 * What should be pinned is decided elsewhere, in `node/files/pins`.
 */
import type { PeerId } from '@libp2p/interface'
import { NamespaceDatastore } from 'datastore-core'
import { Key } from 'interface-datastore'
import type { CID } from 'multiformats/cid'
import type { Push } from '../../../protocols/blocks/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { memberId } from '../../../protocols/shared/peer-id.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import type { Asker } from '../../base/http/caller.ts'
import { roomFor } from '../../base/storage/disk-room.ts'
import type {
  AddEntry,
  AddHooks,
  AddOptions,
  Content,
  ContentInit,
  ContentOperations,
  DataGuard,
  OriginOptions,
  RepoOperations,
  Sending,
  WalkEntry,
  YieldingContent,
} from './types.ts'
import { BlockStore, collect, type PutOptions } from './blocks/index.ts'
import type { AddRow, LsRow, StatDocument } from './schemas.ts'
import { addEntries } from './add.ts'
import { importCar } from './import-car.ts'
import { createBlockService, type BlockService } from './block-service.ts'
import { gatherRuns } from './blocks/gather-runs.ts'
import { IN_FLIGHT_BYTES } from './fetch/in-flight.ts'
import { isRecorded, markAsRecorded } from './blocks/records-mark.ts'
import { BUILT_BATCH, BuiltRoots } from './built.ts'
import { MAX_BLOCK_BYTES } from './constants.ts'
import type { GetBlock } from './dag.ts'
import type { SearchPorts } from './fetch/cell-first.ts'
import { Fetcher, handOver, type FetchOptions } from './fetch/fetcher.ts'
import { StoreHealth } from './health/store-health.ts'
import { startBlockExchange, type BlockExchange } from './helia.ts'
import { coded, inOurCodes } from './error-mapping.ts'
import { isNameOrLabel, parsePath } from '../../../protocols/shared/content-path.ts'
import { createLocalPins, type Lease, type LocalPins } from './pins/index.ts'
import { limitDamageReports } from './limit-reports.ts'
import { readFile } from './read.ts'
import { createRepo } from './repo.ts'
import { originPeers } from './fetch/origins.ts'
import { list, resolvePath, walkTree, type TreeOptions } from './tree.ts'
import { exportCar, statDag } from './whole-dag.ts'

export function createContent(init: ContentInit): Content {
  return new ContentService(init)
}

/** The default for a node without a mesh. */
const ONE_CELL: SearchPorts = { circleOf: () => 'cell', dialHolders: () => undefined }

type ByteRange = Parameters<ContentOperations['cat']>[1]
type Read<T> = (cid: CID, tree: TreeOptions) => AsyncIterable<T>

class ContentService implements Content {
  readonly name = 'content'
  readonly #init: ContentInit
  readonly local: LocalPins
  readonly repo: RepoOperations
  readonly built: BuiltRoots
  readonly health: StoreHealth
  servedBytes = 0
  readonly #store: BlockStore
  readonly #storeListeners = new Set<(cid: CID) => void>()
  readonly #openToMesh = new Set<(cid: CID) => boolean>()
  #blocks: BlockService | undefined
  #exchange: BlockExchange | undefined
  #fetcher: Fetcher | undefined
  #yielding: YieldingContent | undefined

  constructor(init: ContentInit) {
    this.#init = init
    const log = init.log.forComponent('kairos:content')
    const logError = (text: string): void => log.error('%s', text)
    const reportDamage = limitDamageReports(logError)
    this.#store = new BlockStore({
      path: init.blocksPath,
      quotaBytes: init.limits.quotaBytes,
      maxBlockBytes: Math.min(init.limits.maxBlockBytes ?? MAX_BLOCK_BYTES, MAX_BLOCK_BYTES),
      makeRoom: async () => (await this.local.makeRoom()) || ((await this.#yielding?.free()) ?? false),
      pinnedBytes: (cid) => this.local.pinnedBytes(cid),
      useReserve: init.useReserve,
      witness: init.healthRecords,
      now: init.now ?? machineTime,
      onReturned: (cid) => {
        this.#fetcher?.stored(cid)
        this.health.noteReturned()
      },
      onStored: (cid) => {
        this.local.stored(cid)
        this.health.damage.noteStored(cid, (one) => this.local.isPinned(one))
        for (const listener of this.#storeListeners) listener(cid)
        this.#exchange?.announce(cid)
      },
      onDamaged: (cid, { message }) => {
        reportDamage(message)
        this.health.damage.noteDamaged(cid, message)
        this.local.damaged(cid)
      },
      onReplaced: (cid) => this.health.damage.noteDamaged(cid, `the stored block ${cid} was damaged and is replaced`),
      onDirectoryGone: () => this.health.searchMissing(),
      onIndexLost: (packs) => logError(`the block store has lost its index, and rebuilds it from its packs (${packs})`),
      onMigrationFailed: (error) => log.error('some blocks stay in their old files until the next start - %e', error),
      onIndexDamaged: (error) => log.error('the index of the block store is damaged and is rebuilt - %e', error),
      ...(init.onFatal !== undefined && { onFatal: init.onFatal }),
    })
    this.local = createLocalPins({
      sublevel: init.pinIndex,
      mayShare: init.mayShareParts,
      now: init.now ?? machineTime,
      store: this.#store,
      onBroken: (root) => this.health.damage.noteBroken(root),
      onSettled: (root, isPinned) => {
        this.health.damage.noteSettled(root)
        this.#blocks?.settled(root)
        if (isPinned) init.provide?.(root)
      },
    })
    const now = init.now ?? machineTime
    this.health = new StoreHealth({ store: this.#store, local: this.local, records: init.healthRecords, now })
    this.built = new BuiltRoots(init.builtIndex, this.#store)
    this.repo = createRepo({
      store: this.#store,
      pins: this.local,
      path: init.blocksPath,
      quotaBytes: init.limits.quotaBytes,
      fetch: () => this.fetching({ isRemote: true }),
      epochs: async () => this.#yielding?.usage(),
    })
  }

  async start(): Promise<void> {
    if (this.#exchange !== undefined) return
    const { libp2p, datastore, log } = this.#init
    await this.health.start()
    await this.#store.open()
    if (!(await isRecorded(this.#init.blocksPath))) {
      await this.built.inherit()
      await markAsRecorded(this.#init.blocksPath)
    }
    await this.local.open()
    const broken = await this.health.checkAtStart()
    if (broken > 0) {
      const cause = 'a file was cut or removed, or the index of the block store was lost or damaged'
      this.health.damage.noteIndexLost(`the start missed pinned blocks, because ${cause}`)
      log.forComponent('kairos:content').error('%d pins have lost blocks, which are fetched again', broken)
    }
    const { members, findProviders, search = ONE_CELL } = this.#init
    const filterFor = (peer: PeerId) => this.#filterFor(peer)
    const exchange = await startBlockExchange({
      libp2p,
      // Helia would start and stop a datastore that has such methods; this one is shared.
      datastore: new NamespaceDatastore(datastore, new Key('/helia')),
      blockstore: this.#store,
      findProviders,
      search,
      filterFor,
      log,
    })
    const { blockTimeoutMs } = this.#init.limits
    const blocks = createBlockService({
      libp2p,
      store: this.#store,
      isPinned: (cid) => this.local.isPinned(cid),
      storeRun: (from, cids, signal) => this.fetching({ holders: [from] }).storeRun!(cids, signal),
      onServed: (bytes) => (this.servedBytes += bytes),
      members: members && { ...members, filterFor, lease: () => this.local.hold() },
      log,
    })
    await blocks.start()
    this.#blocks = blocks
    this.#fetcher = new Fetcher({
      helia: exchange.helia,
      cellFirst: exchange.cellFirst,
      store: this.#store,
      libp2p,
      client: blocks.client,
      log,
      describeAbsence: this.#init.describeAbsence,
      onFetched: (bytes) => members?.transferred?.('fetched', 1, bytes),
      ...(blockTimeoutMs === undefined ? {} : { blockTimeoutMs }),
    })
    this.#exchange = exchange
  }

  async stop(): Promise<void> {
    const exchange = this.#exchange
    this.#exchange = undefined
    this.#fetcher?.stop()
    this.#fetcher = undefined
    await this.#blocks?.stop()
    this.#blocks = undefined
    await exchange?.helia.stop()
    const isSearching = this.#store.isSearching
    await this.local.close()
    await this.health.stop()
    await this.#store.close(exchange && (isSearching || this.local.isTracing))
  }

  fetching(options?: FetchOptions): GetBlock {
    return this.#running().operation(options)
  }

  guardOf({ caller }: Asker): DataGuard | undefined {
    return this.#init.guardOf?.(caller)
  }

  fetchingFor(asker: Asker, options?: FetchOptions): GetBlock {
    const [get, guard] = [this.fetching(options), this.guardOf(asker)]
    if (guard === undefined) return get
    const guarded: GetBlock = (cid, ended) => guard.requireBlock(cid, ended).then(() => get(cid, ended))
    return Object.assign(guarded, get)
  }

  async pushTo(peer: PeerId, signal: AbortSignal): Promise<Push> {
    this.#running()
    return this.#blocks!.pushTo(peer, signal)
  }

  endPush(peerId: string, root: string): void {
    this.#blocks?.settled(root, peerId)
  }

  async usage(): Promise<{ usedBytes: number; quotaBytes: number }> {
    return { usedBytes: await this.#store.usedBytes(), quotaBytes: this.#init.limits.quotaBytes }
  }

  async *add(
    entries: AsyncIterable<AddEntry>,
    options: AddOptions,
    asker: Asker,
    hooks: AddHooks = {},
  ): AsyncGenerator<AddRow> {
    this.#running()
    const [lease, guard] = [hooks.lease ?? this.local.hold(), this.guardOf(asker)]
    let told: Promise<unknown> = Promise.resolve()
    const inRuns = gatherRuns(this.#store, IN_FLIGHT_BYTES)
    const store = {
      put: async (cid: CID, bytes: Uint8Array): Promise<CID> => {
        const stored = this.#put(cid, lease, () => inRuns(cid, bytes))
        stored.catch(() => undefined)
        // Blocks are reported in order, whatever order they are stored in, because receivers take the last one for the
        // root.
        const turn = told.then(() => stored).then(() => hooks.onBlock?.(cid, bytes))
        told = turn.catch(() => undefined)
        await turn
        await guard?.noteSent(cid, asker.signal, { isAlone: options.car === true })
        return cid
      },
    }
    const held = { has: (cid: CID) => lease.add(cid).then(() => this.has(cid)), get: (cid: CID) => this.stored(cid) }
    const target = { store, held, signal: asker.signal }
    const built: CID[] = []
    const made = options.car === true ? importCar : addEntries
    try {
      for await (const { root, ...row } of coded(asker.signal, made(entries, options, target))) {
        if (options.isSelfContained === true) await guard?.noteSent(root, asker.signal)
        // An archive brings its own links, so its watch decides whether it is complete.
        if (options.car !== true && built.push(root) === BUILT_BATCH) await this.built.add(built.splice(0))
        yield row
      }
      await this.built.add(built)
    } finally {
      if (hooks.lease === undefined) lease.release()
    }
  }

  put(cid: CID, bytes: Uint8Array, lease: Lease, options?: PutOptions): Promise<void> {
    return this.#put(cid, lease, () => this.#store.put(cid, bytes, options))
  }

  async #put(cid: CID, lease: Lease, write: () => Promise<unknown>): Promise<void> {
    this.#running()
    await lease.add(cid)
    await write()
    this.#fetcher?.stored(cid)
  }

  onStored(listener: (cid: CID) => void): () => void {
    this.#storeListeners.add(listener)
    return () => void this.#storeListeners.delete(listener)
  }

  openToMesh(isOpen: (cid: CID) => boolean): void {
    this.#openToMesh.add(isOpen)
  }

  async mayServe(peerId: string, cid: CID): Promise<boolean> {
    return (await this.#filterFor(memberId(peerId))?.(cid)) !== false
  }

  #filterFor(peer: PeerId): ((cid: CID) => Promise<boolean>) | undefined {
    const mayFetch = this.#init.members?.filterFor?.(peer)
    return mayFetch && (async (cid) => this.#openToMesh.values().some((isOpen) => isOpen(cid)) || mayFetch(cid))
  }

  yieldRoom(content: YieldingContent): void {
    this.#yielding = content
  }

  async resolve(path: string, asker: Asker): Promise<CID> {
    return (await this.open(path, asker)).cid
  }

  async resolveName(path: string, asker: Asker, at?: string): Promise<string> {
    return this.#init.resolveName?.(path, asker, at) ?? path
  }

  async open(path: string, asker: Asker, sending?: Sending): ReturnType<Content['open']> {
    try {
      const { cid, tree } = await this.#resolve(path, asker, sending)
      return { cid, ...tree }
    } catch (error) {
      throw inOurCodes(asker.signal, error)
    }
  }

  fetch(origins: readonly string[], { members = [], ...options }: OriginOptions = {}): GetBlock {
    const { libp2p } = this.#init
    const isConnected = (peer: PeerId): boolean => libp2p.getConnections(peer).length > 0
    const connected = members.map(memberId).filter(isConnected)
    return this.fetching({ ...options, holders: [...originPeers(libp2p, origins), ...connected] })
  }

  listBlocks(signal: AbortSignal): ReturnType<Content['listBlocks']> {
    return this.#store.getAll({ signal })
  }

  has(cid: CID): Promise<boolean> {
    return this.#store.has(cid)
  }

  sizeOf(cid: CID): Promise<number | undefined> {
    return this.#store.sizeOf(cid)
  }

  async isHeldBy(peerId: string, cid: CID, signal: AbortSignal): Promise<boolean> {
    this.#running()
    const take = async (bytes: Uint8Array): Promise<void> => void (await this.#store.put(cid, bytes))
    const sent = await this.#blocks!.client.want(memberId(peerId), cid, { take, signal }).catch(() => undefined)
    return sent !== undefined
  }

  async stored(cid: CID, check?: 'checksum', sending: Sending = {}): Promise<Uint8Array | undefined> {
    const bytes =
      check === undefined
        ? collect(this.#store.get(cid))
        : this.#store.borrow(cid).then((borrowed) => handOver(cid, borrowed, sending))
    return bytes.catch((error: unknown) => {
      if (error instanceof Error && error.name === 'NotFoundError') return undefined
      throw error
    })
  }

  async space({ withYielding = false } = {}): Promise<{ freeBytes: number; totalBytes: number }> {
    const { quotaBytes } = this.#init.limits
    const [held, used] = [await this.local.stat(), await this.#store.usedBytes()]
    const yielding = withYielding ? this.#yielding?.yieldableBytes() : 0
    const keptBytes = Math.max(0, held.bytes - (yielding ?? 0))
    // What no pin holds can go, so it counts as free.
    const onDisk = Math.floor(roomFor('content', this.#init.blocksPath)) + Math.max(0, used - keptBytes)
    return { freeBytes: Math.max(0, Math.min(quotaBytes - keptBytes, onDisk)), totalBytes: quotaBytes }
  }

  async *cat(path: string, range: ByteRange, asker: Asker): AsyncGenerator<Uint8Array> {
    yield* coded(
      asker.signal,
      this.#read(path, asker, (cid, tree) => readFile(cid, { ...tree, ...range }), range),
    )
  }

  async *walk(path: string, asker: Asker, sending?: Sending): AsyncGenerator<WalkEntry> {
    for await (const entry of coded(asker.signal, this.#read(path, asker, walkTree, sending))) {
      yield entry.content === undefined ? entry : { ...entry, content: coded(asker.signal, entry.content) }
    }
  }

  async *car(path: string, asker: Asker, sending?: Sending): AsyncGenerator<Uint8Array> {
    yield* coded(asker.signal, this.#read(path, asker, exportCar, sending))
  }

  async *ls(path: string, asker: Asker): AsyncGenerator<LsRow> {
    yield* coded(asker.signal, this.#read(path, asker, list))
  }

  async stat(path: string, asker: Asker, { shallow = false } = {}): Promise<StatDocument> {
    try {
      const { cid, tree } = await this.#resolve(path, asker)
      return await statDag(cid, tree, shallow)
    } catch (error) {
      throw inOurCodes(asker.signal, error)
    }
  }

  async *#read<T>(path: string, asker: Asker, read: Read<T>, sending?: Sending): AsyncGenerator<T> {
    const { cid, tree } = await this.#resolve(path, asker, sending)
    yield* read(cid, tree)
  }

  async #resolve(path: string, asker: Asker, { isForSending }: Sending = {}): Promise<{ cid: CID; tree: TreeOptions }> {
    const parsed = parsePath(isNameOrLabel(path) ? await this.resolveName(path, asker) : path)
    const tree = {
      get: this.fetchingFor(asker, { isReadOnly: true, isImpatient: true, isForSending }),
      signal: asker.signal,
    }
    return { cid: await resolvePath(parsed, tree), tree }
  }

  #running(): Fetcher {
    if (this.#fetcher === undefined) throw new CodedError('E_STOPPING', 'the content service is not running')
    return this.#fetcher
  }
}
