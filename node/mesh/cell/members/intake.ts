import { setImmediate as nextTurn } from 'node:timers/promises'
import type { CID } from 'multiformats/cid'
import {
  checkBlock,
  checkSubtree,
  decodeLinks,
  decodeNode,
  EntryCount,
  placeBelow,
  placeOf,
  spend,
  type Block,
  type NodeRef,
  type Place,
} from '../../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import type { BlockIndex } from '../state/block-index.ts'
import { NodeBatch, type NodeStore } from '../state/node-store.ts'

/** The number of local subtrees that are checked before other work gets a turn. */
const REUSED_PER_TURN = 32

/** What a fetch needs of the receiving store. */
export interface IntakePorts {
  /** Returns a block if the store has it with all of its descendants. */
  get(cid: CID): Promise<Uint8Array | undefined>
  put(blocks: readonly Block[]): Promise<void>
  /** The children that are still needed. Call it once for each block. */
  links(block: Block): readonly CID[]
}

/** A place in the tree whose subtree is not complete yet. */
interface Slot {
  readonly place: Place
  readonly parent: Parent | undefined
  readonly at: number
}

/** A node whose block is stored, and which waits for its children. */
interface Parent {
  readonly slot: Slot
  readonly id: number
  readonly layer: number
  readonly children: (NodeRef | undefined)[]
  count: number
  missing: number
}

/**
 * Checks and stores the blocks of a snapshot as they arrive, parents first. It remembers only the nodes that wait for
 * children, and a depth-first fetch leaves few of those.
 */
export class Intake implements IntakePorts {
  /** Set when the whole tree is here. */
  root: NodeRef | undefined
  readonly #nodes: NodeStore
  readonly #local: BlockIndex
  readonly #expected = new Map<string, Slot>()
  readonly #links = new Map<string, CID[]>()
  readonly #waiting = new Set<Parent>()
  /** Complete nodes whose rows of links are not written yet. */
  #completed: Parent[] = []
  readonly #entries = new EntryCount()
  #reused = 0

  constructor(nodes: NodeStore, local: BlockIndex, root: CID) {
    this.#nodes = nodes
    this.#local = local
    this.#expected.set(keyOf(root.bytes), { place: placeOf(root), parent: undefined, at: 0 })
  }

  /** The largest complete subtrees, which a later fetch can reuse. */
  get parts(): NodeRef[] {
    return [...this.#waiting].flatMap(({ children }) => children.filter((child) => child !== undefined))
  }

  async get(cid: CID): Promise<Uint8Array | undefined> {
    const { digest } = cid.multihash
    const found = this.#local.find(digest)
    if (found === undefined) return undefined
    const { id, block } = found
    const { layer, keys } = decodeNode(block, Infinity)
    const below = layer === 0 ? [] : decodeLinks(this.#nodes.links(id))
    const ref = { id, layer, digest, count: below.reduce((sum, link) => sum + (link?.count ?? 0), keys.length) }
    const slot = this.#take(cid)
    checkSubtree(slot.place, this.#nodes.node(ref))
    this.#fill(slot, ref)
    if (++this.#reused % REUSED_PER_TURN === 0) await nextTurn()
    return block
  }

  /** @throws {CodedError} E_TREE_BLOCK, E_TREE_TOO_LARGE */
  async put(blocks: readonly Block[]): Promise<void> {
    // All blocks are checked first, so that no node gets an id under which nothing is written.
    const checked = blocks.map(({ cid, bytes }) => {
      const slot = this.#take(cid)
      const node = checkBlock(slot.place, bytes)
      spend(this.#entries, node)
      return { slot, node, bytes }
    })
    const batch = new NodeBatch(this.#nodes.nextId)
    for (const { slot, node, bytes } of checked) {
      const below = node.links.map((_, at) => placeBelow(slot.place, node, at))
      const cids = below.flatMap((place) => place?.cid ?? [])
      const [id, children] = [batch.addBlock(bytes, node.layer), below.map(() => undefined)]
      const parent: Parent = { slot, id, layer: node.layer, children, count: node.keys.length, missing: cids.length }
      below.forEach((place, at) => place && this.#expected.set(keyOf(place.cid.bytes), { place, parent, at }))
      if (cids.length === 0) this.#complete(parent)
      else {
        this.#waiting.add(parent)
        this.#links.set(keyOf(slot.place.cid.bytes), cids)
      }
    }
    for (const { id, children } of this.#completed.splice(0)) batch.addLinks(id, children)
    await this.#nodes.commit(batch)
  }

  links({ cid }: Block): readonly CID[] {
    const name = keyOf(cid.bytes)
    const links = this.#links.get(name) ?? []
    this.#links.delete(name)
    return links
  }

  #take(cid: CID): Slot {
    const name = keyOf(cid.bytes)
    const slot = this.#expected.get(name)
    if (slot === undefined) throw new CodedError('E_TREE_BLOCK', `state tree: the block ${cid} is linked twice`)
    this.#expected.delete(name)
    return slot
  }

  #fill({ parent, at }: Slot, ref: NodeRef): void {
    if (parent === undefined) return void (this.root = ref)
    parent.children[at] = ref
    parent.count += ref.count
    if (--parent.missing === 0) this.#complete(parent)
  }

  #complete(parent: Parent): void {
    const { slot, id, layer, count } = parent
    this.#waiting.delete(parent)
    if (layer > 0) this.#completed.push(parent)
    this.#fill(slot, { id, layer, count, digest: slot.place.cid.multihash.digest })
  }
}
