import { Readable } from 'node:stream'
import { peerIdFromCID } from '@libp2p/peer-id'
import type { Helia, ProviderOptions } from '@helia/interface'
import type { InputPair, Pair } from 'interface-blockstore'
import type { CID } from 'multiformats/cid'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { collect } from '../../../files/content/blocks/index.ts'
import { matches, type Content, type GetBlock, type Lease } from '../../../files/content/index.ts'
import { report, type Progress } from './progress.ts'
import { nameError, NEVER, unsupported } from './refusal.ts'

type Blocks = Helia['blockstore']
interface Options extends Progress, ProviderOptions {
  offline?: boolean | undefined
  signal?: AbortSignal | undefined
}
type Provider = NonNullable<Options['providers']>[number]

/** A new block is safe from collection for at least this long, so that the program can pin what it has added. */
const HELD_MS = 600_000
/** A lease and the knowledge of who holds blocks are each used for this long, so that neither grows without end. */
const TURN_MS = 60_000
/** Puts that are under way together share the syncs of the disk. */
const PUTS_AT_ONCE = 16

/** Helia's block store on the node's own, with its quota, its syncs and its way to fetch. */
export class NodeBlocks implements Blocks {
  readonly #content: Content
  readonly #leases = new Set<Lease>()
  #turn: { lease: Lease; get: GetBlock; endsAt: number } | undefined

  constructor(content: Content) {
    this.#content = content
  }

  async has(cid: CID, { signal }: Options = {}): Promise<boolean> {
    signal?.throwIfAborted()
    return this.#content.has(cid)
  }

  async *get(cid: CID, options: Options = {}): AsyncGenerator<Uint8Array> {
    if (options.onProgress && (await this.has(cid, options))) report(options, 'blocks:get:blockstore:get', cid)
    yield await this.#read('get', cid, options)
  }

  async *getMany(cids: Parameters<Blocks['getMany']>[0], options: Options = {}): AsyncGenerator<Pair> {
    report(options, 'blocks:get-many:blockstore:get-many')
    for await (const cid of cids) {
      if (!(await this.has(cid, options))) await this.#read('get-many', cid, options)
      yield { cid, bytes: this.get(cid, { ...options, onProgress: undefined }) }
    }
  }

  async *getAll(options: Options = {}): AsyncGenerator<Pair> {
    report(options, 'blocks:get-all:blockstore:get-many')
    yield* this.#content.listBlocks(options.signal ?? NEVER)
  }

  async put(cid: CID, bytes: InputPair['bytes'], options: Options = {}): Promise<CID> {
    return this.#write('put', { cid, bytes }, options)
  }

  async *putMany(pairs: Parameters<Blocks['putMany']>[0], options: Options = {}): AsyncGenerator<CID> {
    report(options, 'blocks:put-many:blockstore:put-many')
    const put = (pair: InputPair): Promise<CID> => this.#write('put-many', pair, options)
    yield* Readable.from(pairs).map(put, { concurrency: PUTS_AT_ONCE })
  }

  /** The node already asks the peer that sent one block for the next, so a session only adds its options to each read. */
  createSession(_root: CID, session: Options = {}): ReturnType<Blocks['createSession']> {
    session.signal?.throwIfAborted()
    const [closed, providers] = [new AbortController(), [...(session.providers ?? [])]]
    const extend = (options: Options = {}): Options => ({
      ...session,
      ...options,
      providers: [...providers, ...(options.providers ?? [])],
      signal: anySignal([closed.signal, options.signal ?? NEVER]),
    })
    return {
      has: (cid, options) => this.has(cid, extend(options)),
      get: (cid, options) => this.get(cid, extend(options)),
      getMany: (cids, options) => this.getMany(cids, extend(options)),
      getAll: (options) => this.getAll(extend(options)),
      put: (cid, bytes, options) => this.put(cid, bytes, extend(options)),
      putMany: (pairs, options) => this.putMany(pairs, extend(options)),
      delete: () => this.delete(),
      deleteMany: () => this.deleteMany(),
      close: () => closed.abort(),
      addPeer: async (peer) => void providers.push(peer),
    }
  }

  async delete(): Promise<never> {
    return this.deleteMany()
  }

  deleteMany(): never {
    return unsupported('delete single blocks', 'remove the pin, and call `helia.gc()`')
  }

  /** Leaves the blocks that were put so far to the collector. */
  release(): void {
    for (const lease of this.#leases) lease.release()
    this.#leases.clear()
    this.#turn = undefined
  }

  async #read(call: string, cid: CID, options: Options): Promise<Uint8Array> {
    const { offline = false, providers = [], signal = NEVER } = options
    signal.throwIfAborted()
    if (offline) return (await this.#content.stored(cid)) ?? refuseOffline(cid)
    const isPlain = providers.length === 0 && options.onProgress === undefined
    if (isPlain || (await this.has(cid))) return this.#current().get(cid, signal)
    report(options, `blocks:${call}:providers:get`, cid)
    const get = providers.length === 0 ? this.#current().get : this.#content.fetch(providers.flatMap(toOrigins))
    const bytes = await get(cid, signal)
    for (const step of ['blockstore:put', 'providers:notify']) report(options, `blocks:${call}:${step}`, cid)
    return bytes
  }

  async #write(call: string, { cid, bytes: value }: InputPair, options: Options): Promise<CID> {
    options.signal?.throwIfAborted()
    const bytes = value instanceof Uint8Array ? value : await collect(value)
    if (!(await matches(cid, bytes))) throw new CodedError('E_INVALID_INPUT', `the bytes do not match the CID ${cid}`)
    const isKnown = options.onProgress !== undefined && (await this.has(cid))
    report(options, `blocks:${call}:${isKnown ? 'duplicate' : 'providers:notify'}`, cid)
    if (call === 'put' && !isKnown) report(options, 'blocks:put:blockstore:put', cid)
    await this.#content.put(cid, bytes, this.#current().lease)
    return cid
  }

  #current(): { lease: Lease; get: GetBlock } {
    if (this.#turn !== undefined && performance.now() < this.#turn.endsAt) return this.#turn
    const [get, lease] = [this.#content.fetching(), this.#content.local.hold()]
    this.#leases.add(lease)
    setTimeout(() => this.#leases.delete(lease) && lease.release(), TURN_MS + HELD_MS).unref()
    this.#turn = { lease, get, endsAt: performance.now() + TURN_MS }
    return this.#turn
  }
}

function refuseOffline(cid: CID): never {
  const hint = 'leave out `offline` to fetch it from the mesh'
  const error = new CodedError('E_CONTENT_NOT_FOUND', `this node does not store ${cid}`, { hint })
  // Release 0.6.0 gave this name, and Helia's libraries accept it beside their own.
  throw nameError('NotFoundError', error)
}

/** Providers are only asked first. The mesh is searched too, so one that is no member does no harm. */
function toOrigins(provider: Provider): string[] {
  return 'multihash' in provider ? [`/p2p/${peerIdFromCID(provider)}`] : [provider].flat().map(String)
}
