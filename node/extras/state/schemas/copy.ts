// Registers accept writes offline, so a light node keeps a copy of the schemas that its cell has bound to them.
import { z } from 'zod'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { QueryAnswer } from '../../../base/host/query-topic.ts'
import { isOfCell } from '../../../mesh/membership/index.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import type { SchemaSource } from './checker.ts'
import type { Registry } from './registry.ts'
import { pack, unpack, type Version } from './version.ts'

/** The store has the bindings under this key, and each packed version under its CID. */
const BINDINGS = 'bindings'
const FRESH_MS = 1000
const ASK_MS = 2000
/** A slow link delays only one write in this time. */
const RETRY_MS = 10_000
const PART_BYTES = 32_768

const bindingRows = z.array(z.object({ target: z.string(), name: z.string(), cid: z.string().max(64) })).max(1024)
const partRows = z.array(z.object({ part: z.string() })).max(2)
type Bindings = z.output<typeof bindingRows>

/** Answers `kairos query schemas` with the bindings of registers, or with the parts of one version. */
export function answerCopies({ membership }: NodeContext, registry: Registry): QueryAnswer {
  return async function* ({ name, cid }, { peer }) {
    if (peer !== undefined && !isOfCell(membership, peer, ['full', 'light'])) return
    if (typeof name === 'string' && typeof cid === 'string') {
      const packed = Buffer.from(pack(registry.version(name, cid)))
      for (let at = 0; at < packed.length; at += PART_BYTES)
        yield { part: packed.toString('base64', at, at + PART_BYTES) }
      return
    }
    for (const [target, bound] of registry.bindings())
      if (target.startsWith('reg:')) yield { target, name: bound, cid: registry.newest(bound) }
  }
}

/** A light node's copy. It is replaced as a whole, once all of its versions are stored. */
export class SchemaCopy implements SchemaSource {
  readonly #node: NodeContext
  readonly #store: Sublevel
  readonly #onChange: () => void
  #bindings: Bindings = []
  #packed = new Map<string, Uint8Array>()
  #refreshing: Promise<void> | undefined
  #freshUntil = 0

  constructor(node: NodeContext, onChange: () => void) {
    this.#node = node
    this.#store = node.store('schemas')
    this.#onChange = onChange
  }

  async open(): Promise<void> {
    for await (const [key, value] of this.#store.entries()) {
      const name = Buffer.from(key).toString()
      if (name === BINDINGS) this.#bindings = JSON.parse(Buffer.from(value).toString()) as Bindings
      else this.#packed.set(name, value)
    }
  }

  bindings(): (readonly [target: string, name: string])[] {
    return this.#bindings.map(({ target, name }) => [target, name])
  }

  version(name: string): Version {
    const { cid } = this.#bindings.find((one) => one.name === name)!
    return unpack(cid, this.#packed.get(cid)!)
  }

  /** Asks a connected full node of the cell. If none answers, the copy stays as it is. */
  async refresh(): Promise<void> {
    if (performance.now() < this.#freshUntil) return
    const { membership, network, log } = this.#node
    const peers = network.libp2p.getPeers().filter((peer) => isOfCell(membership, peer, ['full']))
    if (peers.length === 0) return
    this.#refreshing ??= this.#copyFromAny(peers.map(String))
      .then(
        () => FRESH_MS,
        (error: unknown) => {
          log.forComponent('kairos:schemas').debug('the schemas were not copied', { reason: messageOf(error) })
          return RETRY_MS
        },
      )
      .then((ms) => {
        this.#freshUntil = performance.now() + ms
        this.#refreshing = undefined
      })
    await this.#refreshing
  }

  async #copyFromAny(peers: readonly string[], signal = AbortSignal.timeout(ASK_MS)): Promise<void> {
    try {
      await this.#copyFrom(peers[0]!, signal)
    } catch (error) {
      if (peers.length === 1 || signal.aborted) throw error
      await this.#copyFromAny(peers.slice(1), signal)
    }
  }

  async #copyFrom(peer: string, signal: AbortSignal): Promise<void> {
    const bindings = bindingRows.parse(await this.#ask(peer, {}, signal))
    const text = JSON.stringify(bindings)
    if (text === JSON.stringify(this.#bindings)) return
    for (const { name, cid } of bindings) {
      if (this.#packed.has(cid)) continue
      const parts = partRows.parse(await this.#ask(peer, { name, cid }, signal))
      const packed = Buffer.concat(parts.map(({ part }) => Buffer.from(part, 'base64')))
      unpack(cid, packed)
      await this.#store.put(cid, packed)
      this.#packed.set(cid, packed)
    }
    const unused = [...this.#packed.keys()].filter((cid) => !bindings.some((one) => one.cid === cid))
    const removals = unused.map((key) => ({ type: 'del' as const, key }))
    await this.#store.batch([{ type: 'put', key: BINDINGS, value: Buffer.from(text) }, ...removals])
    for (const cid of unused) this.#packed.delete(cid)
    this.#bindings = bindings
    this.#onChange()
  }

  async #ask(peer: string, params: Record<string, string>, signal: AbortSignal): Promise<unknown[]> {
    const rows: unknown[] = []
    for await (const row of this.#node.operations.query('schemas', { peer }, signal, params)) {
      if (row.error !== undefined) throw new Error(row.error.message)
      rows.push(row.data)
    }
    signal.throwIfAborted()
    return rows
  }
}
