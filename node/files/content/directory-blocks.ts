import * as dagPb from '@ipld/dag-pb'
import { murmur364 } from '@multiformats/murmur3'
import { UnixFS } from 'ipfs-unixfs'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { keyOf } from '../../../protocols/shared/key-of.ts'
import { withAttributes } from './attributes.ts'
import { USUAL_LAYOUT, type Layout } from './layout.ts'
import type { BlockSink, FileAttributes } from './types.ts'

/** A larger directory is sharded. The layout says what is measured. */
const MAX_FLAT_BYTES = 262_144
/** A link has at least a CID of this length. */
const MIN_LINK_BYTES = 34
const FANOUT = 256

/** Something that is stored, and the bytes of all of its blocks. */
export interface Stored {
  cid: CID
  size: number
}

/** A `Stored` as one short string. An `add` keeps one for each file, and a `CID` object takes over ten times the memory. */
export type Packed = string

const SIZE_BYTES = 6

export function pack({ cid, size }: Stored): Packed {
  const bytes = Buffer.allocUnsafe(SIZE_BYTES + cid.bytes.length)
  bytes.writeUIntBE(size, 0, SIZE_BYTES)
  bytes.set(cid.bytes, SIZE_BYTES)
  return bytes.toString('latin1')
}

function linkTo(name: string, packed: Packed): dagPb.PBLink {
  const bytes = Buffer.from(packed, 'latin1')
  return { Name: name, Tsize: bytes.readUIntBE(0, SIZE_BYTES), Hash: CID.decode(bytes.subarray(SIZE_BYTES)) }
}

/**
 * Stores a directory, flat or as a HAMT (https://specs.ipfs.tech/unixfs/). The importer's own builder holds kilobytes for
 * each entry until the whole directory is written; this one makes the links of one block at a time.
 */
export async function storeDirectory(
  entries: ReadonlyMap<string, Packed>,
  blocks: BlockSink,
  layout = USUAL_LAYOUT,
  attributes?: FileAttributes,
): Promise<Stored> {
  const sink = { blocks, cidVersion: layout.cidVersion }
  if (entries.size * MIN_LINK_BYTES <= MAX_FLAT_BYTES) {
    const links = [...entries].map(([name, packed]) => linkTo(name, packed))
    const block = encode(new UnixFS({ type: 'directory' }), links, attributes)
    const size =
      layout.shardsBy === 'block'
        ? block.length
        : links.reduce((sum, { Name = '', Hash }) => sum + Buffer.byteLength(Name) + Hash.bytes.length, 0)
    if (size <= MAX_FLAT_BYTES) return store(block, links, sink)
  }
  const hashed: Hashed[] = []
  for (const [name, packed] of entries)
    hashed.push({ name, packed, hash: keyOf(await murmur364.encode(Buffer.from(name))) })
  return storeShard(hashed, 0, sink, attributes)
}

type Target = { blocks: BlockSink } & Pick<Layout, 'cidVersion'>

interface Hashed {
  name: string
  packed: Packed
  /** Each character is a byte, and picks the place at one depth. */
  hash: string
}

async function storeShard(
  entries: readonly Hashed[],
  depth: number,
  sink: Target,
  attributes?: FileAttributes,
): Promise<Stored> {
  if (depth === entries[0]!.hash.length) {
    const names = entries.slice(0, 2).map(({ name }) => JSON.stringify(name))
    throw new CodedError('E_INVALID_INPUT', `${names.join(' and ')} have the same hash in a sharded directory`, {
      hint: 'rename one of them',
    })
  }
  const links: dagPb.PBLink[] = []
  const taken = new Uint8Array(FANOUT / 8)
  for (const [place, same] of Map.groupBy(entries, ({ hash }) => hash.charCodeAt(depth))) {
    const prefix = place.toString(16).toUpperCase().padStart(2, '0')
    const { name, packed } = same[0]!
    links.push(
      same.length === 1 ? linkTo(prefix + name, packed) : linkTo(prefix, pack(await storeShard(same, depth + 1, sink))),
    )
    taken[taken.length - 1 - (place >> 3)]! |= 1 << (place & 7)
  }
  // The bit field is a big-endian number without leading zeros.
  const data = taken.subarray(taken.findIndex((byte) => byte !== 0))
  const type = 'hamt-sharded-directory'
  const unixfs = new UnixFS({ type, data, fanout: BigInt(FANOUT), hashType: BigInt(murmur364.code) })
  return store(encode(unixfs, links, attributes), links, sink)
}

function encode(unixfs: UnixFS, links: dagPb.PBLink[], attributes: FileAttributes | undefined): Uint8Array {
  return dagPb.encode(dagPb.prepare({ Data: withAttributes(unixfs.marshal(), attributes), Links: links }))
}

async function store(block: Uint8Array, links: readonly dagPb.PBLink[], sink: Target): Promise<Stored> {
  const cid = CID.create(sink.cidVersion, dagPb.code, await sha256.digest(block))
  await sink.blocks.put(cid, block)
  return { cid, size: links.reduce((sum, { Tsize = 0 }) => sum + Tsize, block.length) }
}
