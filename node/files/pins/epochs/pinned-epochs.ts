import { code as DAG_CBOR } from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import { pins } from '../../../../consensus/cell-state/index.ts'
import { LISTS, partsCodec } from '../../../../consensus/chain/index.ts'
import { headerCodec } from '../../../../consensus/chain/header-codec.ts'
import type { BlockParts } from '../../../../consensus/chain/block-codec.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import type { Content } from '../../content/index.ts'
import type { PinsetIndex } from '../pinset-index.ts'
import { headerIn, segmentOf } from './epoch-segments.ts'

const FETCH_MS = 20_000
/** Pins with another name than a segment's are found by reading their roots, but only so many. */
const MAX_SEARCHED = 4096
/** The text of every CID of a dag-cbor block with SHA-256 begins like this. */
const DAG_CBOR_PREFIX = 'bafyrei'

export interface PinnedEpochsInit {
  index: Pick<PinsetIndex, 'find'>
  cell: Pick<CellState, 'tree'>
  content: Pick<Content, 'stored' | 'fetching'>
}

/**
 * Yields the encoded blocks that the cell's pins have for a height, in a segment or as a single epoch. Anybody who may
 * pin can add one, so the caller must verify them.
 */
export async function* pinnedEpochs(init: PinnedEpochsInit, height: number): AsyncGenerator<Uint8Array> {
  const [get, signal] = [init.content.fetching(), AbortSignal.timeout(FETCH_MS)]
  for await (const { root, isNamed } of candidates(init, height)) {
    try {
      const bytes = isNamed ? await get(root, signal) : await init.content.stored(root)
      if (bytes === undefined) continue
      const link = headerIn(bytes, height)
      const header = link === undefined ? bytes : await get(link, signal)
      const links = headerCodec.decode(header)
      if (links.height !== height) continue
      const lists = await Promise.all(LISTS.map(async (name) => [name, await get(CID.decode(links[name]), signal)]))
      yield partsCodec.encode({ header, ...Object.fromEntries(lists) } as BlockParts)
    } catch {
      // The pin is other content, or its holders are away.
    }
  }
}

async function* candidates({ index, cell }: PinnedEpochsInit, height: number) {
  const { from, to } = segmentOf(height)
  for await (const { cid } of index.find({ by: 'name', prefix: `epochs ${from}-${to}` }))
    yield { root: CID.parse(cid), isNamed: true }
  let left = MAX_SEARCHED
  for (const { cid } of pins(cell.tree, DAG_CBOR_PREFIX)) {
    const root = CID.parse(cid)
    if (root.code !== DAG_CBOR || left-- === 0) return
    yield { root, isNamed: false }
  }
}
