import type { Helia } from 'helia'
import type { Pair } from 'interface-blockstore'
import type { CID } from 'multiformats/cid'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { collect } from '../../../files/content/blocks/index.ts'
import { matches, type Content, type GetBlock, type Lease } from '../../../files/content/index.ts'
import { NEVER, unsupported } from './refusal.ts'

type Blocks = Helia['blockstore']
type GetOptions = Pick<NonNullable<Parameters<Blocks['get']>[1]>, 'offline' | 'signal'>

/** A new block is safe from collection for at least this long, so that the program can pin what it has added. */
const HELD_MS = 600_000
/** A lease and the knowledge of who holds blocks are each used for this long, so that neither grows without end. */
const TURN_MS = 60_000

/** Helia's block store on the node's own, with its quota, its syncs and its way to fetch. */
export class NodeBlocks implements Blocks {
  readonly #content: Content
  readonly #leases = new Set<Lease>()
  #turn: { lease: Lease; get: GetBlock; endsAt: number } | undefined

  constructor(content: Content) {
    this.#content = content
  }

  async has(cid: CID): Promise<boolean> {
    return this.#content.has(cid)
  }

  async *get(cid: CID, { offline = false, signal = NEVER }: GetOptions = {}): AsyncGenerator<Uint8Array> {
    const bytes = offline ? await this.#content.stored(cid) : await this.#current().get(cid, signal)
    if (bytes === undefined) {
      const error = new CodedError('E_CONTENT_NOT_FOUND', `this node does not store ${cid}`, {
        hint: 'leave out `offline` to fetch it from the mesh',
      })
      throw Object.assign(error, { name: 'NotFoundError' })
    }
    yield bytes
  }

  async *getMany(cids: Parameters<Blocks['getMany']>[0], options?: GetOptions): AsyncGenerator<Pair> {
    for await (const cid of cids) yield { cid, bytes: this.get(cid, options) }
  }

  async put(...[cid, value, options]: Parameters<Blocks['put']>): Promise<CID> {
    options?.signal?.throwIfAborted()
    const bytes = value instanceof Uint8Array ? value : await collect(value)
    if (!(await matches(cid, bytes))) throw new CodedError('E_INVALID_INPUT', `the bytes do not match the CID ${cid}`)
    await this.#content.put(cid, bytes, this.#current().lease)
    return cid
  }

  async *putMany(...[pairs, options]: Parameters<Blocks['putMany']>): AsyncGenerator<CID> {
    for await (const { cid, bytes } of pairs) yield await this.put(cid, bytes, { signal: options?.signal ?? NEVER })
  }

  /** The node already asks the peer that sent one block for the next, so a session is the same store. */
  createSession(): ReturnType<Blocks['createSession']> {
    return Object.assign(new NodeBlocks(this.#content), {
      close: () => undefined,
      addPeer: async () => unsupported('name the peers of a session', 'the node finds the holders in its mesh'),
    })
  }

  async delete(): Promise<never> {
    return this.deleteMany()
  }

  deleteMany(): never {
    return unsupported('delete single blocks', 'remove the pin, and call `helia.gc()`')
  }

  getAll(): never {
    return unsupported('list all blocks', '`helia.pins.ls()` lists the pins')
  }

  /** Leaves the blocks that were put so far to the collector. */
  release(): void {
    for (const lease of this.#leases) lease.release()
    this.#leases.clear()
    this.#turn = undefined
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
