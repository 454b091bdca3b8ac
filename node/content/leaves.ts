import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import * as Digest from 'multiformats/hashes/digest'
import { sha256 } from 'multiformats/hashes/sha2'
import { sha256Of } from './blocks/hashes.ts'
import { pipelined } from './blocks/pipelined.ts'

/** Leaves of one file that are hashed at once. */
const AHEAD = { tasks: 4, weight: Infinity, weightOf: () => 0 }

interface Leaf {
  cid: CID
  size: bigint
  block: Uint8Array
}

/**
 * The importer's `bufferImporter`, for raw leaves. The default one hashes a leaf at a time, on the event loop.
 *
 * Each leaf is put as soon as it is hashed, in the order of the file, also while the rest of the file is awaited.
 */
export async function* importLeaves(
  { content }: { content: AsyncIterable<Uint8Array> },
  store: { put(cid: CID, bytes: Uint8Array): unknown },
): AsyncGenerator<() => Promise<Leaf>> {
  let last: Promise<Leaf> | undefined
  const putAfter = async (before: typeof last, block: Uint8Array): Promise<Leaf> => {
    const [digest] = await Promise.all([sha256Of(block), before])
    const cid = CID.createV1(raw.code, Digest.create(sha256.code, digest))
    await store.put(cid, block)
    return { cid, size: BigInt(block.byteLength), block }
  }
  for await (const leaf of pipelined(content, AHEAD, (block) => (last = putAfter(last, block))))
    yield () => Promise.resolve(leaf)
}
