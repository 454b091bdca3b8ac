import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import * as Digest from 'multiformats/hashes/digest'
import { SHA256, sha256Of } from './blocks/hashes.ts'
import { pipelined } from './blocks/pipelined.ts'

/** Leaves of one file that are hashed at once. */
const AHEAD = { tasks: 4, weight: Infinity, weightOf: () => 0 }

interface Leaf {
  cid: CID
  size: bigint
  block: Uint8Array
}

/**
 * The importer's `bufferImporter` for raw leaves. Its own hashes one after the other, on the event loop.
 *
 * Each leaf is put as soon as it is hashed, in the order of the file, also while the rest of the file is awaited.
 */
export async function* importLeaves(
  { content }: { content: AsyncIterable<Uint8Array> },
  store: { put(cid: CID, bytes: Uint8Array): unknown },
): AsyncGenerator<() => Promise<Leaf>> {
  let before: Promise<unknown> = Promise.resolve()
  const putAfter = async (turn: Promise<unknown>, block: Uint8Array): Promise<Leaf> => {
    const [digest] = await Promise.all([sha256Of(block), turn])
    const cid = CID.createV1(raw.code, Digest.create(SHA256, digest))
    await store.put(cid, block)
    return { cid, size: BigInt(block.byteLength), block }
  }
  for await (const leaf of pipelined(content, AHEAD, (block) => (before = putAfter(before, block)) as Promise<Leaf>))
    yield () => Promise.resolve(leaf)
}
