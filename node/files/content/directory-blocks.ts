import * as dagPb from '@ipld/dag-pb'
import { murmur364 } from '@multiformats/murmur3'
import { UnixFS } from 'ipfs-unixfs'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { keyOf } from '../../../protocols/shared/key-of.ts'
import { withAttributes } from './attributes.ts'
import { Entries, type DirectoryReader } from './directory-reader.ts'
import { USUAL_LAYOUT, type Layout } from './layout.ts'
import type { BlockSink, FileAttributes } from './types.ts'
import type { DirectoryLink } from './unixfs-node.ts'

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
  for (const [name, packed] of entries) hashed.push(await withHash(name, packed))
  return storePlaces(await placesOf(hashed, 0, sink), sink, attributes)
}

/**
 * Stores what `storeDirectory` would for the entries of `base` with these changes, in which null removes an entry. Of a
 * directory that stays sharded, only the parts on the way to a change are written.
 */
export async function patchDirectory(
  base: CID,
  changes: ReadonlyMap<string, Packed | null>,
  reader: DirectoryReader,
  blocks: BlockSink,
  layout: Layout,
  attributes: FileAttributes,
): Promise<Stored> {
  const node = await reader.node(base)
  const known = new Entries(node)
  const removals = changes.values().reduce((count, packed) => count + Number(packed === null), 0)
  // Each part holds at least two entries.
  const staysSharded = (): boolean =>
    node.type === 'shard' &&
    node.fanout === FANOUT &&
    (known.links.size + 2 * known.parts.size - removals) * MIN_LINK_BYTES > MAX_FLAT_BYTES
  while (known.parts.size > 0 && !staysSharded()) await known.readLevel(reader.options, staysSharded)
  if (staysSharded()) {
    const hashed: Hashed<Packed | null>[] = []
    for (const [name, packed] of changes) hashed.push(await withHash(name, packed))
    const sink = { blocks, cidVersion: layout.cidVersion }
    return storePlaces(await patchedPlaces(base, hashed, 0, reader, sink), sink, attributes)
  }
  const entries = new Map(known.links.entries().map(([name, link]) => [name, packLink(link)]))
  for (const [name, packed] of changes)
    if (packed === null) entries.delete(name)
    else entries.set(name, packed)
  return storeDirectory(entries, blocks, layout, attributes)
}

const packLink = ({ cid, dagSize = 0 }: DirectoryLink): Packed => pack({ cid, size: dagSize })

async function patchedPlaces(
  part: CID,
  changes: readonly Hashed<Packed | null>[],
  depth: number,
  reader: DirectoryReader,
  sink: Target,
): Promise<Places> {
  const node = await reader.node(part)
  const links = new Map(
    node.type === 'shard' ? node.links.map((link) => [Number(`0x${link.name.slice(0, 2)}`), link]) : [],
  )
  const places: Places = new Map()
  for (const [place, link] of links) places.set(place, { name: link.name.slice(2), packed: packLink(link) })
  for (const [place, same] of Map.groupBy(changes, ({ hash }) => hash.charCodeAt(depth))) {
    const old = places.get(place)
    let below: Places
    if (old?.name === '') below = await patchedPlaces(links.get(place)!.cid, same, depth + 1, reader, sink)
    else {
      const entries = same.filter((change): change is Hashed => change.packed !== null)
      if (old && !same.some(({ name }) => name === old.name)) entries.push(await withHash(old.name, old.packed))
      below = await placesOf(entries, entries.length > 1 ? depth + 1 : depth, sink)
    }
    const [first] = below.values()
    if (first === undefined) places.delete(place)
    // A part with a single entry gives way to that entry.
    else if (below.size === 1 && first.name !== '') places.set(place, first)
    else places.set(place, { name: '', packed: pack(await storePlaces(below, sink)) })
  }
  return places
}

type Target = { blocks: BlockSink } & Pick<Layout, 'cidVersion'>

/** What stands at each place of one block of a table. A further part has the empty name. */
type Places = Map<number, { name: string; packed: Packed }>

interface Hashed<Value = Packed> {
  name: string
  packed: Value
  /** Each character is a byte, and picks the place at one depth. */
  hash: string
}

async function withHash<Value>(name: string, packed: Value): Promise<Hashed<Value>> {
  return { name, packed, hash: keyOf(await murmur364.encode(Buffer.from(name))) }
}

async function placesOf(entries: readonly Hashed[], depth: number, sink: Target): Promise<Places> {
  if (depth === entries[0]?.hash.length) {
    const names = entries.slice(0, 2).map(({ name }) => JSON.stringify(name))
    throw new CodedError('E_INVALID_INPUT', `${names.join(' and ')} have the same hash in a sharded directory`, {
      hint: 'rename one of them',
    })
  }
  const places: Places = new Map()
  for (const [place, same] of Map.groupBy(entries, ({ hash }) => hash.charCodeAt(depth))) {
    if (same.length === 1) places.set(place, same[0]!)
    else places.set(place, { name: '', packed: pack(await storePlaces(await placesOf(same, depth + 1, sink), sink)) })
  }
  return places
}

async function storePlaces(places: Places, sink: Target, attributes?: FileAttributes): Promise<Stored> {
  const links: dagPb.PBLink[] = []
  const taken = new Uint8Array(FANOUT / 8)
  for (const [place, { name, packed }] of places) {
    links.push(linkTo(place.toString(16).toUpperCase().padStart(2, '0') + name, packed))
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
