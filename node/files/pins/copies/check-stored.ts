import { CID } from 'multiformats/cid'
import { sleeps } from '../../../../consensus/cell-state/index.ts'
import { MAX_CHECKED_BLOCKS, type CopiesAnswer } from '../../../../protocols/copies/index.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import { memberId } from '../../../../protocols/shared/peer-id.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { fullNodesOf } from '../../../mesh/membership/index.ts'
import { isInline, isLeaf, linksOf } from '../../content/index.ts'
import { hashAt, type CopyCheckInit } from './copy-check.ts'

const DIAL_MS = 5000

type Node = Pick<NodeContext, 'chain' | 'network' | 'membership' | 'content' | 'cellState'>

/**
 * Only `readable` permits a deletion. `unreadable` means that a block is damaged or missing at every full node that
 * answered. `unconfirmed` means that none answered, or that a block is whole but not pinned yet.
 */
type StoredState =
  | { state: 'readable' }
  | { state: 'unreadable' | 'unconfirmed'; block: string; reason: string; isUnpinned?: true }

interface StoredContent {
  /** The cell that is said to store the content. It need not be this node's. */
  cell: string
  /** All blocks below these are checked too. They may be parts of pins, and lie on different full nodes. */
  roots: readonly (CID | string)[]
  /** Only these full nodes count, unless the list is absent or empty. */
  holders?: readonly string[]
  /** The copy of a member that sleeps counts too. */
  countsSleepers?: boolean
}

/**
 * Checks that each block is pinned by a full node of a cell, and has that node hash it now. If this node is
 * one of them, its block store counts, so the caller must be about to delete something else, such as a file.
 */
export async function checkStored(
  node: Node,
  { cell, roots, holders: only = [], countsSleepers = false }: StoredContent,
  signal: AbortSignal,
): Promise<StoredState> {
  const holders = new Holders(node, cell, countsSleepers)
  if (only.length > 0) holders.peerIds = holders.peerIds.filter((peerId) => only.includes(peerId))
  const seen = new Set<string>()
  const isNew = (cid: CID): boolean => !seen.has(`${cid}`) && Boolean(seen.add(`${cid}`))
  const below = (cid: CID): CID[] => (isInline(cid) ? linksOf(cid, cid.multihash.digest) : [cid])
  const waiting = roots.flatMap((root) => below(CID.parse(`${root}`))).filter(isNew)
  const get = node.content.fetch([], { members: holders.peerIds })
  while (waiting.length > 0) {
    const blocks = waiting.splice(-MAX_CHECKED_BLOCKS)
    const found = await holders.check(blocks, signal)
    if (found.state !== 'readable') return found
    for (const cid of blocks.filter((block) => !isLeaf(block))) {
      try {
        for (const link of linksOf(cid, await get(cid, signal))) if (isNew(link)) waiting.push(link)
      } catch (error) {
        signal.throwIfAborted()
        return { state: 'unconfirmed', block: `${cid}`, reason: messageOf(error) }
      }
    }
  }
  return { state: 'readable' }
}

/** The full nodes of a cell, those that are connected first. One that fails is not asked again. */
class Holders {
  peerIds: string[]
  readonly #init: CopyCheckInit
  readonly #network: Node['network']
  readonly #countsSleepers: boolean
  #failure: string

  constructor(node: Node, cell: string, countsSleepers: boolean) {
    const { membership, content, cellState, network } = node
    const { libp2p } = network
    const here = cellState !== undefined && cell === membership.self.cell ? [membership.self.peerId] : []
    this.peerIds = [...new Set([...here, ...fullNodesOf(node, cell).map(String)])]
    this.#network = network
    this.#countsSleepers = countsSleepers
    this.#init = { libp2p, content, sleeps: (peerId) => cellState !== undefined && sleeps(cellState.tree, peerId) }
    this.#failure = `no always-on full node of the cell ${cell} is known`
  }

  async check(blocks: readonly CID[], signal: AbortSignal): Promise<StoredState> {
    let left = blocks
    const whole = new Set<CID>()
    for (const peerId of this.peerIds) {
      const answer = await this.#ask(peerId, left, signal).catch((error: unknown) => {
        signal.throwIfAborted()
        this.#failure = messageOf(error)
      })
      if (answer === undefined || answer.sleeps) this.peerIds = this.peerIds.filter((one) => one !== peerId)
      if (answer === undefined) continue
      for (const [at, cid] of left.entries()) if (answer.blocks[at] !== 'missing') whole.add(cid)
      left = left.filter((_, at) => answer.sleeps || answer.blocks[at] !== 'pinned')
      if (left.length === 0) return { state: 'readable' }
    }
    const lost = left.find((cid) => !whole.has(cid))
    const block = `${lost ?? left[0]}`
    if (this.peerIds.length === 0) return { state: 'unconfirmed', block, reason: this.#failure }
    return lost === undefined
      ? { state: 'unconfirmed', block, reason: `the block ${block} is not pinned yet`, isUnpinned: true }
      : { state: 'unreadable', block, reason: `the block ${block} is damaged or missing in the cell` }
  }

  async #ask(peerId: string, blocks: readonly CID[], signal: AbortSignal): Promise<CopiesAnswer> {
    const { libp2p } = this.#init
    if (!libp2p.peerId.equals(peerId) && libp2p.getConnections(memberId(peerId)).length === 0)
      await this.#network.connect(peerId, anySignal([signal, AbortSignal.timeout(DIAL_MS)]))
    const answer = await hashAt(this.#init, peerId, blocks, signal)
    return this.#countsSleepers ? { ...answer, sleeps: false } : answer
  }
}
