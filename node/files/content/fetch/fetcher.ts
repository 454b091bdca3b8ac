import { EventEmitter } from 'node:events'
import type { Helia } from '@helia/interface'
import type { ComponentLogger, Libp2p, PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import type { BlocksClient } from '../../../../protocols/blocks/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { unlessAborted } from '../../../../protocols/shared/unless-aborted.ts'
import { freeBuffer, freeWhenSent, moveOutOfPool } from '../../../base/host/block-buffers.ts'
import { BlockFetch } from './block-fetch.ts'
import type { BlockStore } from '../blocks/index.ts'
import { isDiskError, isOutOfRoom } from '../blocks/refusals.ts'
import { Cancels } from './cancels.ts'
import type { CellFirst } from './cell-first.ts'
import {
  BLOCK_TIMEOUT_MS,
  MAX_BROADCASTS,
  PEER_SILENCE_MS,
  REASK_MS,
  REFUSAL_CHECK_MS,
  IDLE_HEDGE_MS,
} from '../constants.ts'
import type { GetBlock, OnStored, StoredRun } from '../dag.ts'
import { FetchError, type FetchProblem } from './fetch-problem.ts'
import { Holders, type Holder, type HolderFacts } from './holders.ts'
import { fetchRun } from './run-fetch.ts'
import { searchBlock } from './search.ts'
import { SharedTasks } from './shared-tasks.ts'

export interface FetcherInit {
  helia: Helia
  cellFirst: CellFirst
  store: BlockStore
  libp2p: Libp2p
  client: BlocksClient
  log: ComponentLogger
  blockTimeoutMs?: number
  /** Says who may have the content of this root but is away, or that nobody is. */
  describeAbsence?: ((root: CID) => string) | undefined
  /** A block of so many bytes has come from another node, and is stored; for counting. */
  onFetched?: (bytes: number) => void
}

export interface FetchOptions {
  /** Peers that should have the blocks; they are asked before anybody else. */
  holders?: readonly PeerId[]
  /** Whether the store is left out: for blocks that are damaged there. */
  isRemote?: boolean
  /** The caller only passes the bytes on, so it gets a fetched block even if the disk or the quota has no room for it. */
  isReadOnly?: boolean
  /** The caller writes each leaf once to a socket of this node, which frees it, and keeps nothing of it. */
  isForSending?: boolean | undefined
  /** While this is false, only the holders are asked. Such a fetch joins no other that asks other peers. */
  maySearch?: () => boolean
  /** Gives a block up sooner than a search would. The time in which a holder is sending does not count. */
  silenceMs?: number
  /** Until a first block has come, gives up as soon as all peers have refused one, because a person is waiting. */
  isImpatient?: boolean
  /** The silence that ends a run, instead of the usual one. */
  runSilenceMs?: number
  /** Called when something holds up a block, and again whenever the cause changes. */
  onProblem?: (problem: FetchProblem) => void
  /** Called while a block takes long although its holder is sending, as on a slow or limited line. */
  onBusy?: () => void
}

interface Fetched {
  bytes: Uint8Array
  /** Why the block is not stored. */
  refusal: unknown
  /** The operation that has stored it. */
  storedBy: Operation | undefined
}

/**
 * Gets blocks: from the store, else from the mesh.
 *
 * Bitswap itself asks everybody for everything, and gets a block from each holder. It is therefore used only for blocks
 * that no known holder has, such as a root; the peer that answers is then asked alone for the rest of that operation,
 * over our own protocol. Every request ends: by the caller's signal, by the silence of the peer, or by the block's
 * timeout, since bitswap itself never gives up a want (node/files/content/workarounds.md, "Bitswap").
 */
export class Fetcher {
  readonly #init: FetcherInit
  readonly #timeoutMs: number
  readonly #cancels: Cancels
  readonly #broadcasts = new Semaphore(MAX_BROADCASTS)
  readonly #fetches = new SharedTasks<Fetched>((fetched) => ({ ...fetched, bytes: new Uint8Array(fetched.bytes) }))
  /** The blocks that runs are fetching, by their CIDs. Each promise resolves when its block is stored or given up. */
  readonly #runs = new Map<string, Promise<void>>()
  /** Emits the multihash of each block that this node has stored by itself. */
  readonly #stored = new EventEmitter().setMaxListeners(0)
  /** Emits the CID of each block that takes long although its holder is sending. */
  readonly #busy = new EventEmitter().setMaxListeners(0)
  readonly #facts: HolderFacts = {
    pending: (peer) => this.#init.client.pending(peer),
    roundTripMs: (peer) => Math.min(...this.#init.libp2p.getConnections(peer).map(({ rtt }) => rtt ?? Infinity)),
  }

  constructor(init: FetcherInit) {
    this.#init = init
    this.#timeoutMs = init.blockTimeoutMs ?? BLOCK_TIMEOUT_MS
    this.#cancels = new Cancels(init.libp2p, init.log.forComponent('kairos:content'))
  }

  stop(): void {
    this.#fetches.end(new CodedError('E_STOPPING', 'the node is stopping'))
  }

  /** Ends the search for a block that has come in another way. Bitswap would notice it only seconds later. */
  stored(cid: CID): void {
    this.#stored.emit(keyOf(cid.multihash.bytes))
  }

  /** Returns a block getter for one operation. It remembers who holds the blocks, and stores what it fetches. */
  operation(options: FetchOptions = {}): GetBlock {
    const operation = new Operation(this.#facts, options)
    const suffix = options.maySearch === undefined ? '' : ` from ${options.holders}`
    const get: GetBlock = async (cid, signal) => {
      signal.throwIfAborted()
      operation.root ??= cid
      const key = keyOf(cid.bytes)
      let isLate = false
      do {
        if (this.#runs.has(key)) isLate = await outlasts(this.#runs.get(key)!, IDLE_HEDGE_MS, signal)
        const local = options.isRemote === true ? undefined : await this.#local(cid)
        if (local !== undefined) return handOver(cid, local, options)
      } while (this.#runs.has(key) && !isLate)
      const fetch = (until: AbortSignal): Promise<Fetched> =>
        this.#fetches.run(key + suffix, until, (shared) => this.#remote(cid, operation, shared))
      const fetched = await (options.silenceMs !== undefined
        ? this.#unlessSilent(cid, operation, options.silenceMs, signal, fetch)
        : options.isImpatient === true && !operation.hasFetched
          ? this.#unlessRefused(cid, operation, signal, fetch)
          : fetch(signal))
      if (fetched.refusal !== undefined && options.isReadOnly !== true) throw fetched.refusal
      const bytes = handOver(cid, fetched.bytes, options)
      if (fetched.storedBy === operation) operation.stored.add(bytes)
      return bytes
    }
    get.release = freeBuffer
    if (options.isForSending === true) get.releaseWhenSent = freeWhenSent
    get.hasStored = (bytes) => operation.stored.delete(bytes)
    get.storeRun = (cids, signal, onStored) => this.#storeRun(cids, operation, signal, onStored)
    get.fetchRoots = (cids, signal) => this.#fetchRoots(cids, operation, signal)
    return get
  }

  /** Asks the holders in their order, because the least busy one is often one that waits for the same blocks. */
  async #fetchRoots(cids: readonly CID[], operation: Operation, signal: AbortSignal): Promise<StoredRun> {
    const stored = new Map<CID, number>()
    for (const holder of operation.holders.nearFirst()) {
      const left = cids.filter((cid) => !stored.has(cid))
      if (left.length === 0 || signal.aborted) break
      await this.#storeRun(left, operation, signal, (cid, bytes) => stored.set(cid, bytes), holder)
    }
    return stored
  }

  /** Asks a holder, by default the least busy one, for all blocks that are neither here nor on their way. */
  async #storeRun(
    cids: readonly CID[],
    operation: Operation,
    signal: AbortSignal,
    onStored?: OnStored,
    asked?: Holder,
  ): Promise<StoredRun> {
    const { client, store, onFetched } = this.#init
    const sizes = await Promise.all(cids.map((cid) => store.sizeOf(cid)))
    const isFree = (key: string): boolean => !this.#runs.has(key) && !this.#fetches.has(key)
    const lacking = cids.filter((cid, at) => sizes[at] === undefined && isFree(keyOf(cid.bytes)))
    // CIDs with different codecs may name the same block, which the store would count twice.
    const wanted = [...new Map(lacking.map((cid) => [keyOf(cid.multihash.bytes), cid])).values()]
    const [stored, { holders, onBusy, runSilenceMs: silenceMs }] = [new Map<CID, number>(), operation]
    const holder = asked ?? holders.next(new Set(), takesRuns)
    if (holder === undefined || wanted.length === 0) return stored
    const releases = new Map(wanted.map((cid) => [cid, this.#claim(cid)]))
    const isOtherIdle = (): boolean =>
      holders.next(new Set([holder]), ({ peer }) => client.pending(peer) === 0) !== undefined
    const note = (cid: CID, bytes: number): void => {
      stored.set(cid, bytes)
      releases.get(cid)!()
      operation.fetched()
      onFetched?.(bytes)
      onStored?.(cid, bytes)
    }
    const failure = await fetchRun(wanted, {
      client,
      store,
      signal,
      peer: holder.peer,
      silenceMs,
      isOtherIdle,
      onStored: note,
      onBusy,
    })
    for (const [cid, release] of releases) if (!stored.has(cid)) release()
    if (failure === 'late') holder.lateAtMs = performance.now()
    if (failure === 'wrong') holders.remove(holder.peer)
    return stored
  }

  /** Lets other fetches of the block wait for a run. @returns the end of their wait */
  #claim(cid: CID): () => void {
    const [key, { promise, resolve }] = [keyOf(cid.bytes), Promise.withResolvers<void>()]
    this.#runs.set(key, promise)
    return () => {
      this.#runs.delete(key)
      resolve()
    }
  }

  async #unlessSilent(
    cid: CID,
    operation: Operation,
    silenceMs: number,
    signal: AbortSignal,
    fetch: (signal: AbortSignal) => Promise<Fetched>,
  ): Promise<Fetched> {
    const silent = new AbortController()
    const timer = setTimeout(() => silent.abort(this.#notFound(cid, operation, silenceMs)), silenceMs)
    const onBusy = (): void => void timer.refresh()
    this.#busy.on(keyOf(cid.bytes), onBusy)
    try {
      return await fetch(anySignal([signal, silent.signal]))
    } finally {
      clearTimeout(timer)
      this.#busy.off(keyOf(cid.bytes), onBusy)
    }
  }

  async #unlessRefused(
    cid: CID,
    operation: Operation,
    signal: AbortSignal,
    fetch: (signal: AbortSignal) => Promise<Fetched>,
  ): Promise<Fetched> {
    const [refused, sinceMs] = [new AbortController(), performance.now()]
    const look = (): void => {
      if (!operation.hasFetched && this.#init.cellFirst.isHopeless(cid, operation.root!, sinceMs))
        refused.abort(this.#notFound(cid, operation, 'at once'))
    }
    const timer = setInterval(look, REFUSAL_CHECK_MS)
    try {
      return await fetch(anySignal([signal, refused.signal]))
    } finally {
      clearInterval(timer)
    }
  }

  async #local(cid: CID): Promise<Uint8Array | undefined> {
    if (cid.multihash.code === 0) return cid.multihash.digest
    // One index lookup detects a missing block. `get` checks again during the block's turn.
    if ((await this.#init.store.sizeOf(cid)) === undefined) return undefined
    try {
      return await this.#init.store.borrow(cid)
    } catch (error) {
      if (error instanceof Error && error.name === 'NotFoundError') return undefined
      throw error
    }
  }

  async #remote(cid: CID, operation: Operation, signal: AbortSignal): Promise<Fetched> {
    const { client, store } = this.#init
    let refusal: unknown
    const stored = new Set<Uint8Array>()
    const onRefused = (error: unknown): void => {
      if (!isDiskError(error) && !isOutOfRoom(error)) throw error
      refusal = error
    }
    const fetch = new BlockFetch({
      cid,
      client,
      signal,
      holders: operation.holders,
      put: (bytes) => store.put(cid, bytes).then(() => void stored.add(bytes), onRefused),
      search: (either) => this.#search(cid, operation, either, onRefused),
      onProblem: (code, message) => operation.problem(cid, code, message),
      listPeers: () => this.#init.cellFirst.inOrder(this.#init.libp2p.getPeers()),
      onBusy: () => {
        operation.onBusy?.()
        this.#busy.emit(keyOf(cid.bytes))
      },
    })
    const bytes = await fetch.run()
    operation.fetched()
    if (refusal === undefined) this.#init.onFetched?.(bytes.byteLength)
    return { bytes, refusal, storedBy: stored.has(bytes) ? operation : undefined }
  }

  async #search(
    cid: CID,
    operation: Operation,
    signal: AbortSignal,
    onRefused: (error: unknown) => void,
  ): Promise<Uint8Array> {
    if (operation.maySearch?.() === false) throw this.#notFound(cid, operation)
    const timeout = AbortSignal.timeout(this.#timeoutMs)
    const arrived = new AbortController()
    const onStored = (): void => arrived.abort()
    const key = keyOf(cid.multihash.bytes)
    this.#stored.on(key, onStored)
    const either = anySignal([signal, timeout, arrived.signal])
    const { helia, cellFirst } = this.#init
    const slow = setTimeout(() => operation.problem(cid, 'no_providers', `${this.#asked()} for ${cid}`), REASK_MS)
    try {
      const { bytes, sender, refusal } = await this.#broadcasts.run(
        () => searchBlock(cid, { helia, cellFirst, cancels: this.#cancels, signal: either }),
        either,
      )
      if (sender !== undefined) operation.holders.add(sender)
      if (refusal !== undefined) onRefused(refusal)
      // Bitswap may still be sending its own bytes to others.
      return new Uint8Array(bytes)
    } catch (error) {
      signal.throwIfAborted()
      const local = arrived.signal.aborted ? await this.#local(cid) : undefined
      if (local !== undefined) return local
      throw either.aborted ? this.#notFound(cid, operation) : error
    } finally {
      this.#stored.off(key, onStored)
      clearTimeout(slow)
    }
  }

  #notFound(cid: CID, operation: Operation, afterMs: number | 'at once' = this.#timeoutMs): FetchError {
    const absence = this.#init.describeAbsence?.(operation.root ?? cid)
    const fact = afterMs === 'at once' ? `nobody offers ${cid}` : `nobody sent ${cid} within ${afterMs / 1000} s`
    const message = `${fact}${absence === undefined ? '' : `: ${absence}`}`
    const problem = operation.problemOf(cid) ?? operation.problem(cid, 'no_providers', message)
    const hint = `${this.#asked()}; check the CID, or connect a holder with ${kairos('peer connect')}`
    return new FetchError(message, problem, hint)
  }

  #asked(): string {
    const peers = this.#init.cellFirst.inOrder(this.#init.libp2p.getPeers()).map(String)
    return peers.length === 0 ? 'no peer is connected' : `asked ${peers.length}: ${peers.slice(0, 8).join(', ')}`
  }
}

/** After a late run, a holder is asked only for single blocks for a while, because their fetches also ask others. */
const takesRuns = ({ lateAtMs = -Infinity }: Holder): boolean => performance.now() - lateAtMs >= PEER_SILENCE_MS

/** What one operation knows: who holds its blocks, how far it is, what holds it up. */
class Operation {
  /** The first block that was asked for. */
  root: CID | undefined
  readonly holders: Holders
  readonly stored = new WeakSet<Uint8Array>()
  readonly onBusy: FetchOptions['onBusy']
  readonly runSilenceMs: FetchOptions['runSilenceMs']
  readonly maySearch: FetchOptions['maySearch']
  readonly #options: FetchOptions
  #problem: FetchProblem | undefined
  #lastBlockMs: number | undefined

  constructor(facts: HolderFacts, options: FetchOptions) {
    this.#options = options
    this.onBusy = options.onBusy
    this.runSilenceMs = options.runSilenceMs
    this.maySearch = options.maySearch
    this.holders = new Holders(facts, options.holders)
  }

  get hasFetched(): boolean {
    return this.#lastBlockMs !== undefined
  }

  fetched(): void {
    this.#lastBlockMs = performance.now()
  }

  problem(cid: CID, code: FetchProblem['code'], message: string): FetchProblem {
    this.#problem = {
      code,
      message,
      missing: cid.toString(),
      ...(this.#lastBlockMs === undefined
        ? {}
        : { lastBlockSecondsAgo: Math.round((performance.now() - this.#lastBlockMs) / 1000) }),
    }
    this.#options.onProblem?.(this.#problem)
    return this.#problem
  }

  problemOf(cid: CID): FetchProblem | undefined {
    return this.#problem?.missing === cid.toString() ? this.#problem : undefined
  }
}

/** A run lasts as long as its holder sends, and another holder may be quicker for whoever waits for one of its blocks. */
async function outlasts(run: Promise<unknown>, ms: number, signal: AbortSignal): Promise<boolean> {
  const late = Promise.withResolvers<boolean>()
  const timer = setTimeout(late.resolve, ms, true)
  return unlessAborted(Promise.race([run.then(() => false), late.promise]), signal).finally(() => clearTimeout(timer))
}

/** A block stays in pooled memory only on its way to a socket. The links of a block are views of it, and may outlast that. */
export function handOver(cid: CID, bytes: Uint8Array, { isForSending }: FetchOptions): Uint8Array {
  if (isForSending !== true) return moveOutOfPool(bytes)
  return cid.code === raw.code ? freeWhenSent(bytes) : bytes
}
