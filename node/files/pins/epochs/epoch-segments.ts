import { CID } from 'multiformats/cid'
import { z } from 'zod'
import { cidOf, LISTS, partsCodec } from '../../../../consensus/chain/index.ts'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import { encode } from '../../../../protocols/shared/dag-cbor.ts'

/** The number of epochs that are pinned together. */
export const SEGMENT_EPOCHS = 256

const rootCodec = defineCodec(
  'segment root',
  65_536,
  z.strictObject({
    v: z.literal(1),
    mesh: z.instanceof(Uint8Array),
    from: z.int(),
    to: z.int(),
    epochs: z.array(z.unknown()),
  }),
)

export interface Block {
  readonly cid: CID
  readonly bytes: Uint8Array
}

/** @returns heights of the segment that holds an epoch */
export function segmentOf(height: number): { from: number; to: number } {
  const from = height - ((height - 1) % SEGMENT_EPOCHS)
  return { from, to: from + SEGMENT_EPOCHS - 1 }
}

/** @returns the header of an encoded epoch, followed by the distinct lists that it links to */
export function blocksOf(epoch: Uint8Array): [header: Block, ...lists: Block[]] {
  const parts = partsCodec.decode(epoch)
  const lists = new Map(LISTS.map((name) => blockOf(parts[name])).map((block) => [block.cid.toString(), block]))
  return [blockOf(parts.header), ...lists.values()]
}

/** Builds the root of a segment, which is identical on every node. Pinning the root pins the segment's epochs. */
export function rootOf(mesh: Uint8Array, { from, to }: { from: number; to: number }, headers: readonly CID[]): Block {
  return blockOf(encode({ v: 1, mesh, from, to, epochs: headers }))
}

function blockOf(bytes: Uint8Array): Block {
  return { cid: CID.decode(cidOf(bytes)), bytes }
}

/** @returns whether a block is what `rootOf` makes */
export function isSegmentRoot(bytes: Uint8Array | undefined): boolean {
  try {
    return bytes !== undefined && rootCodec.decode(bytes).epochs.length === SEGMENT_EPOCHS
  } catch {
    return false
  }
}

/** @returns the link to the header of an epoch, if the block is the root of its segment */
export function headerIn(root: Uint8Array, height: number): CID | undefined {
  if (!isSegmentRoot(root)) return undefined
  const { from, epochs } = rootCodec.decode(root)
  return CID.asCID(epochs[height - from]) ?? undefined
}
