import * as dagPb from '@ipld/dag-pb'
import { UnixFS } from 'ipfs-unixfs'
import type { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { reader } from 'protons-runtime'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { decodeName } from './file-names.ts'
import { formatSeconds } from './file-times.ts'
import type { FileAttributes } from './types.ts'
import { isMiswritten, withoutWideSize } from './wide-numbers.ts'

/** Numbers of protobuf fields: PBNode.Links, PBLink.Name, and the mode in the data of UnixFS. */
const [LINKS, NAME, MODE] = [2, 2, 7]
const LENGTH_DELIMITED = 2
/** What the decoder of dag-pb drops, or puts in the place of other bytes. */
const [BOM, REPLACEMENT] = [Buffer.from('\uFEFF'), '\uFFFD']

/** A child of a file, with the bytes of the file that it holds, as its parent states them. */
export interface FileLink {
  cid: CID
  size: number
}

/** An entry of a directory, or (`name` of two hex digits in a shard) a part of its table. */
export interface DirectoryLink {
  cid: CID
  name: string
  /** The bytes of all blocks below the link, as the directory states them. */
  dagSize: number | undefined
}

export type UnixFsNode = Shape & { attributes?: FileAttributes }

type Shape =
  | { type: 'raw'; size: number; data: Uint8Array }
  | { type: 'file'; size: number; data: Uint8Array; links: FileLink[] }
  | { type: 'symlink'; size: number; target: string }
  | { type: 'directory'; links: DirectoryLink[] }
  | { type: 'shard'; fanout: number; prefixLength: number; links: DirectoryLink[] }

/** DAG-CBOR and DAG-JSON. */
const RECORD_CODECS: ReadonlySet<number> = new Set([0x71, 0x0129])

/**
 * One block as UnixFS. What the author states is checked against itself here, and against the
 * children when they are read.
 *
 * @throws {CodedError} E_NOT_UNIXFS
 */
export function decodeNode(cid: CID, bytes: Uint8Array): UnixFsNode {
  if (cid.code === raw.code) return { type: 'raw', size: bytes.byteLength, data: bytes }
  if (RECORD_CODECS.has(cid.code))
    throw new CodedError(
      'E_NOT_UNIXFS',
      `${cid} is not a file or directory, but a record such as a glyph or a memory`,
      {
        hint: `read it with ${kairos('glyph show CID')} or ${kairos('memory CID')}, or fetch it with ${kairos('get CID --car')}`,
      },
    )
  if (cid.code !== dagPb.code) throw notUnixFs(cid, `it has another format (the codec 0x${cid.code.toString(16)})`)
  const { node, unixfs } = decodeDagPb(cid, bytes)
  const { mtime } = unixfs
  const mode = fieldsIn(node.Data!, MODE).length > 0 ? unixfs.mode : undefined
  const shape = shapeOf(cid, bytes, node, unixfs)
  if (mode === undefined && mtime === undefined) return shape
  return {
    ...shape,
    attributes: {
      ...(mode !== undefined && { mode }),
      ...(mtime && { mtime: formatSeconds(mtime.secs, mtime.nsecs) }),
    },
  }
}

/**
 * Returns the undecoded values of one field of a message that a library has already accepted. The libraries of dag-pb and
 * UnixFS hide two things: the bytes of a name that is not UTF-8, and whether a mode was stored.
 */
function fieldsIn(message: Uint8Array, field: number): Uint8Array[] {
  const found: Uint8Array[] = []
  for (const input = reader(message); input.pos < input.len;) {
    const tag = input.uint32()
    const start = input.pos
    const bytes = (tag & 7) === LENGTH_DELIMITED ? input.bytes() : void input.skipType(tag & 7)
    if (tag >>> 3 === field) found.push(bytes ?? message.subarray(start, input.pos))
  }
  return found
}

function shapeOf(cid: CID, bytes: Uint8Array, node: dagPb.PBNode, unixfs: UnixFS): Shape {
  switch (unixfs.type) {
    case 'file':
    case 'raw':
      return fileNode(cid, node, unixfs)
    case 'symlink':
      return { type: 'symlink', size: 0, target: decodeName(unixfs.data ?? new Uint8Array()) }
    case 'directory':
      return { type: 'directory', links: directoryLinks(node, bytes) }
    case 'hamt-sharded-directory':
      return { type: 'shard', ...tableOf(cid, unixfs), links: directoryLinks(node, bytes) }
    default:
      throw notUnixFs(cid, `a ${unixfs.type} is not supported`)
  }
}

function decodeDagPb(cid: CID, bytes: Uint8Array): { node: dagPb.PBNode; unixfs: UnixFS } {
  try {
    const node = dagPb.decode(bytes)
    if (node.Data === undefined) throw new Error('no data')
    return { node, unixfs: ungarbled(node) ?? UnixFS.unmarshal(node.Data) }
  } catch (cause) {
    throw notUnixFs(cid, messageOf(cause), cause)
  }
}

/** The size of a file is also the sum of its parts, so it is left out where it may be garbled. */
function ungarbled(node: dagPb.PBNode): UnixFS | undefined {
  const data = node.Links.length > 1 ? withoutWideSize(node.Data!) : undefined
  try {
    const unixfs = data && UnixFS.unmarshal(data)
    if (unixfs?.blockSizes.length !== node.Links.length || !isMiswritten(unixfs.fileSize())) return undefined
    node.Data = data!
    return unixfs
  } catch {
    // The size has another length, so it is sound.
    return undefined
  }
}

function fileNode(cid: CID, node: dagPb.PBNode, unixfs: UnixFS): Shape {
  if (node.Links.length !== unixfs.blockSizes.length)
    throw notUnixFs(cid, 'its number of block sizes differs from its number of links')
  const data = unixfs.data ?? new Uint8Array()
  let size = data.byteLength
  const links = node.Links.map((link, index) => {
    const linkSize = Number(unixfs.blockSizes[index])
    size += linkSize
    return { cid: link.Hash, size: linkSize }
  })
  if (!Number.isSafeInteger(size)) throw notUnixFs(cid, 'its size is impossible')
  return { type: 'file', size, data, links }
}

function directoryLinks({ Links }: dagPb.PBNode, block: Uint8Array): DirectoryLink[] {
  const bytes = Buffer.from(block.buffer, block.byteOffset, block.byteLength)
  const isExact = !bytes.includes(BOM) && !Links.some(({ Name }) => Name?.includes(REPLACEMENT))
  const names = isExact ? [] : fieldsIn(block, LINKS).map((link) => decodeName(fieldsIn(link, NAME)[0] ?? Buffer.of()))
  return Links.map((link, at) => ({ cid: link.Hash, name: names[at] ?? link.Name ?? '', dagSize: link.Tsize }))
}

/** Names in a table of `fanout` places begin with the place in hex: 2 digits for 256. */
function tableOf(cid: CID, unixfs: UnixFS): { fanout: number; prefixLength: number } {
  const fanout = Number(unixfs.fanout ?? 0n)
  if (fanout < 2 || fanout > 1024) throw notUnixFs(cid, `its hash table has an unsupported fanout of ${fanout}`)
  return { fanout, prefixLength: (fanout - 1).toString(16).length }
}

function notUnixFs(cid: CID, why: string, cause?: unknown): CodedError {
  return new CodedError('E_NOT_UNIXFS', `${cid} is not a file or directory: ${why}`, {
    hint: 'it can still be fetched as an archive with --car',
    cause,
  })
}
