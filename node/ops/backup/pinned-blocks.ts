import { CID } from 'multiformats/cid'
import { pins, seats, type AgreedPin, type Tree } from '../../../consensus/cell-state/index.ts'
import { keyOf } from '../../../protocols/shared/key-of.ts'
import { isInline, traverse, linksOf, pipelined, type GetBlock } from '../../files/content/index.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Summary } from './archive.ts'
import type { Row } from './frames.ts'

/** A block that pins share is written once while it is among this many; writing it twice only costs space. */
const REMEMBERED_BLOCKS = 100_000
const READ_AHEAD = { tasks: 8, weight: Infinity, weightOf: () => 0 }
const NAMED_PINS = 20
const LOST = new Uint8Array()

type Source = Pick<NodeContext, 'content' | 'network' | 'pins'>
type Pin = Pick<AgreedPin, 'cid' | 'mode' | 'allocations' | 'origins'>
type Block = { cid: CID; bytes: Uint8Array }

interface Walk {
  node: Source
  /** The full nodes of the cell. */
  members: string[]
  /** A search for a lost block takes half a minute. After the first, only the members are asked, which answer at once. */
  search: { isUseful: boolean }
  signal: AbortSignal
  /** The socket frees a large block once it has sent it. */
  isForSending: boolean
}

/** The blocks of every pin, from this node or from the members that hold them. Counts them in `summary`. */
export async function* pinnedBlocks(
  node: Source,
  tree: Tree,
  summary: Summary,
  signal: AbortSignal,
  isForSending = false,
): AsyncGenerator<Row> {
  const written = new Set<string>()
  const members = seats(tree).map(({ peerId }) => peerId)
  const walk = { node, members, signal, isForSending, search: { isUseful: node.network.libp2p.getPeers().length > 0 } }
  for await (const pin of allPins(node, tree)) {
    try {
      for await (const { cid, bytes } of blocksOf(walk, pin, written)) {
        if (written.has(nameOf(cid))) continue
        if (written.size >= REMEMBERED_BLOCKS) written.clear()
        written.add(nameOf(cid))
        summary.blocks += 1
        summary.blockBytes += bytes.length
        yield [cid.bytes, bytes]
      }
    } catch {
      signal.throwIfAborted()
      if (summary.incompletePins++ < NAMED_PINS) summary.incomplete.push(pin.cid)
    }
  }
}

/** Content that was added without a quorum is not in the agreed state yet. */
async function* allPins(node: Source, tree: Tree): AsyncGenerator<Pin> {
  yield* pins(tree)
  for await (const cid of node.pins?.deferred.roots() ?? [])
    yield { cid, mode: 'recursive', allocations: [], origins: [] }
}

/** @throws when a block of the pin cannot be had */
async function* blocksOf(walk: Walk, pin: Pin, written: Set<string>): AsyncGenerator<Block> {
  const root = CID.parse(pin.cid)
  const held = await walk.node.content.local.get(root)
  // No walk reaches the blocks below a lost one, so what this node has of an incomplete pin is written first.
  if (held?.mode === pin.mode && (yield* heldBlocks(walk, root, written))) return
  yield* walkedBlocks(walk, pin)
}

/** @returns whether these were all; a block may be damaged, and the pin may be removed meanwhile */
async function* heldBlocks(
  { node: { content }, isForSending }: Walk,
  root: CID,
  written: Set<string>,
): AsyncGenerator<Block, boolean> {
  const held = await content.local.get(root)
  let isWhole = held?.state === 'pinned'
  // Opening the list of a pin's blocks costs more than reading a small file.
  const isOneBlock = isWhole && held?.blocks === 1 && !isInline(root)
  for await (const page of isOneBlock ? [[root]] : content.local.allBlocksOf(root)) {
    const wanted = page.filter((cid) => !written.has(nameOf(cid)))
    // A restore checks the hashes, so the checksums are enough to find damage here.
    const read = async (cid: CID) => ({ cid, bytes: await content.stored(cid, 'checksum', { isForSending }) })
    for await (const { cid, bytes } of pipelined(wanted, READ_AHEAD, read)) {
      if (bytes === undefined) isWhole = false
      else yield { cid, bytes }
    }
  }
  return isWhole && (await content.local.get(root))?.state === 'pinned'
}

/**
 * Goes on past a lost block, so that the backup has all that is left of the pin.
 *
 * @throws at the end, if a block was lost
 */
async function* walkedBlocks({ node, members, signal, search }: Walk, pin: Pin): AsyncGenerator<Block> {
  const options = { members: [...pin.allocations, ...members], isReadOnly: true, maySearch: () => search.isUseful }
  const fetch = node.content.fetch(search.isUseful ? pin.origins : [], options)
  let isWhole = true
  const get: GetBlock = (cid, either) =>
    fetch(cid, either).catch(() => {
      either.throwIfAborted()
      isWhole = search.isUseful = false
      return LOST
    })
  const seen = new Set<string>()
  const visit = (bytes: Uint8Array, { cid }: { cid: CID }) => {
    if (bytes === LOST) return { output: [], children: [] }
    const links = pin.mode === 'direct' ? [] : linksOf(cid, bytes).filter((link) => !seen.has(keyOf(link.bytes)))
    for (const link of links) seen.add(keyOf(link.bytes))
    return { output: [{ cid, bytes }], children: links.map((link) => ({ cid: link, context: undefined })) }
  }
  yield* traverse({ cid: CID.parse(pin.cid), context: undefined }, { get, visit, signal })
  if (!isWhole) throw new RangeError(`a block of ${pin.cid} is lost`)
}

function nameOf(cid: CID): string {
  return keyOf(cid.multihash.bytes)
}
