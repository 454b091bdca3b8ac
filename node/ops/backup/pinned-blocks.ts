import { CID } from 'multiformats/cid'
import { pins, type AgreedPin, type Tree } from '../../../consensus/cell-state/index.ts'
import { keyOf } from '../../../protocols/shared/key-of.ts'
import { traverse, linksOf } from '../../files/content/index.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Summary } from './archive.ts'
import type { Row } from './frames.ts'

const PAGE_BLOCKS = 512
/** A block that pins share is written once while it is among this many; writing it twice only costs space. */
const REMEMBERED_BLOCKS = 100_000
const NAMED_PINS = 20

type Source = Pick<NodeContext, 'content' | 'network'>
type Block = { cid: CID; bytes: Uint8Array }

/** The blocks of every pin, from this node or from the members that hold them. Counts them in `summary`. */
export async function* pinnedBlocks(
  node: Source,
  tree: Tree,
  summary: Summary,
  signal: AbortSignal,
): AsyncGenerator<Row> {
  const written = new Set<string>()
  for (const pin of pins(tree)) {
    try {
      for await (const { cid, bytes } of blocksOf(node, pin, written, signal)) {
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

/** @throws when a block of the pin cannot be had */
async function* blocksOf(
  node: Source,
  pin: AgreedPin,
  written: Set<string>,
  signal: AbortSignal,
): AsyncGenerator<Block> {
  const root = CID.parse(pin.cid)
  const held = await node.content.local.get(root)
  // A walk ends at the first lost block, so what this node has of an incomplete pin is written first.
  if (held?.mode === pin.mode && (yield* heldBlocks(node, root, written))) return
  yield* walkedBlocks(node, pin, signal)
}

/** @returns whether these were all; a block may be damaged, and the pin may be removed meanwhile */
async function* heldBlocks({ content }: Source, root: CID, written: Set<string>): AsyncGenerator<Block, boolean> {
  let isWhole = (await content.local.get(root))?.state === 'pinned'
  for (let after: Uint8Array | undefined; ;) {
    const page = await content.local.blocksOf(root, { limit: PAGE_BLOCKS, ...(after && { after }) })
    for (const cid of page) {
      if (written.has(nameOf(cid))) continue
      const bytes = await content.stored(cid)
      if (bytes === undefined) isWhole = false
      else yield { cid, bytes }
    }
    if (page.length < PAGE_BLOCKS) return isWhole && (await content.local.get(root))?.state === 'pinned'
    after = page.at(-1)!.multihash.bytes
  }
}

/** The network is asked only while another holder is connected: each lost pin would otherwise cost a timeout. */
function walkedBlocks({ content, network }: Source, pin: AgreedPin, signal: AbortSignal): AsyncIterable<Block> {
  const isReachable = network.libp2p.getPeers().some((peer) => pin.allocations.includes(peer.toString()))
  const stored = async (cid: CID) => (await content.stored(cid)) ?? Promise.reject(new Error(`${cid} is not here`))
  const get = isReachable ? content.fetch(pin.origins, { members: pin.allocations, isReadOnly: true }) : stored
  const seen = new Set<string>()
  const visit = (bytes: Uint8Array, { cid }: { cid: CID }) => {
    const links = pin.mode === 'direct' ? [] : linksOf(cid, bytes).filter((link) => !seen.has(keyOf(link.bytes)))
    for (const link of links) seen.add(keyOf(link.bytes))
    return { output: [{ cid, bytes }], children: links.map((link) => ({ cid: link, context: undefined })) }
  }
  return traverse({ cid: CID.parse(pin.cid), context: undefined }, { get, visit, signal })
}

function nameOf(cid: CID): string {
  return keyOf(cid.multihash.bytes)
}
