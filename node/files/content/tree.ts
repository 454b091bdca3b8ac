import type { CID } from 'multiformats/cid'
import type { LsRow } from './schemas.ts'
import type { WalkEntry } from './types.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { traverse, type GetBlock, type Visit, type Visited, type Visitor } from './dag.ts'
import { checkName, type ContentPath } from '../../../protocols/shared/content-path.ts'
import { readFile } from './read.ts'
import { checkDepth } from './tree-depth.ts'
import { decodeNode, type UnixFsNode } from './unixfs-node.ts'

export interface TreeOptions {
  get: GetBlock
  signal: AbortSignal
}

interface Place {
  /** Names from the root, joined by `/`; empty for the root itself. */
  path: string
  /** Whether the block is a part of the table of the sharded directory at `path`. */
  isShardPart: boolean
}

/**
 * Follows a path to the CID of its end.
 *
 * @throws {CodedError} E_PATH_NOT_FOUND
 */
export async function resolvePath(path: ContentPath, options: TreeOptions): Promise<CID> {
  let cid = path.root
  for (const [depth, name] of path.segments.entries()) {
    const node = decodeNode(cid, await options.get(cid, options.signal))
    const next = await findEntry(cid, node, name, options)
    if (next === undefined) throw notFound([path.root.toString(), ...path.segments.slice(0, depth)].join('/'), name)
    cid = next
  }
  return cid
}

/**
 * Every file and directory, parents before children, in the order of the directories.
 *
 * @param join - makes the path of an entry, and refuses unsafe names
 * @throws {CodedError} E_PATH_UNSAFE for a name that would lead out of the tree
 */
export async function* walkTree(root: CID, options: TreeOptions, join = joinName): AsyncGenerator<WalkEntry> {
  const visit: Visitor<Place, WalkEntry> = (bytes, { cid, context }) => {
    const node = decodeNode(cid, bytes)
    checkDepth(context.path.split('/').length, context.path)
    if (isLeaf(node))
      return { output: [{ ...leafEntry(cid, node, context, options), ...node.attributes }], children: [] }
    const entry: WalkEntry = { path: context.path, cid: cid.toString(), type: 'directory', size: 0, ...node.attributes }
    return { output: context.isShardPart ? [] : [entry], children: children(node, context.path, join) }
  }
  yield* traverse({ cid: root, context: { path: '', isShardPart: false } }, { ...options, visit })
}

/** The entries of one directory, or the one file. */
export async function* list(root: CID, options: TreeOptions): AsyncGenerator<LsRow> {
  const visit: Visitor<Place, LsRow> = (bytes, { cid, context }): Visited<Place, LsRow> => {
    const node = decodeNode(cid, bytes)
    const entry = { name: context.path.toWellFormed(), cid: cid.toString(), ...node.attributes }
    if (isLeaf(node)) {
      const type = node.type === 'symlink' ? node.type : 'file'
      return { output: [{ ...entry, type, size: node.size }], children: [] }
    }
    if (context.path === '' || context.isShardPart) return { output: [], children: children(node, context.path) }
    return { output: [{ ...entry, type: 'directory', size: 0 }], children: [] }
  }
  yield* traverse({ cid: root, context: { path: '', isShardPart: false } }, { ...options, visit })
}

type Leaf = Extract<UnixFsNode, { type: 'raw' | 'file' | 'symlink' }>

function isLeaf(node: UnixFsNode): node is Leaf {
  return node.type === 'raw' || node.type === 'file' || node.type === 'symlink'
}

function joinName(parent: string, name: string): string {
  return parent === '' ? checkName(name) : `${parent}/${checkName(name)}`
}

/** As the default of `walkTree`, but a name may begin with `../` if it stays within the tree. */
export function joinWithin(parent: string, name: string): string {
  let [directory, rest] = [parent, name]
  while (directory !== '' && rest.startsWith('../')) {
    directory = directory.slice(0, Math.max(0, directory.lastIndexOf('/')))
    rest = rest.slice('../'.length)
  }
  return joinName(directory, rest)
}

/** In a shard a link named by its place alone is a part of the table, else the name follows the place. */
function children(node: Exclude<UnixFsNode, Leaf>, path: string, join = joinName): Visit<Place>[] {
  const prefixLength = node.type === 'shard' ? node.prefixLength : 0
  return node.links.map((link) => {
    const isShardPart = node.type === 'shard' && link.name.length === prefixLength
    if (isShardPart) return { cid: link.cid, context: { path, isShardPart } }
    return { cid: link.cid, context: { path: join(path, link.name.slice(prefixLength)), isShardPart } }
  })
}

function leafEntry(cid: CID, node: Leaf, place: Place, options: TreeOptions): WalkEntry {
  if (node.type === 'symlink') {
    if (node.target === '' || node.target.includes('\0'))
      throw new CodedError('E_PATH_UNSAFE', `the target of the link ${place.path || cid} is empty or has a NUL byte`)
    return { path: place.path, cid: cid.toString(), type: 'symlink', size: 0, link: node.target }
  }
  // A file of one block has been read already.
  const isWhole = node.type === 'raw' || node.links.length === 0
  const content = { [Symbol.asyncIterator]: () => (isWhole ? yieldData(node.data) : readFile(cid, options)) }
  return { path: place.path, cid: cid.toString(), type: 'file', size: node.size, content }
}

async function* yieldData(data: Uint8Array): AsyncGenerator<Uint8Array> {
  if (data.byteLength > 0) yield data
}

async function findEntry(cid: CID, node: UnixFsNode, name: string, options: TreeOptions): Promise<CID | undefined> {
  if (node.type === 'directory') return node.links.find((link) => link.name.toWellFormed() === name)?.cid
  if (node.type === 'shard') return findInShard(cid, name, options)
  return undefined
}

/** By the hash of the name, through the exporter: only the parts on the way are fetched. */
async function findInShard(cid: CID, name: string, { get, signal }: TreeOptions): Promise<CID | undefined> {
  const blockstore = {
    async *get(part: CID) {
      yield await get(part, signal)
    },
  }
  try {
    const { unixfs } = await import('@helia/unixfs')
    const files = unixfs({ blockstore } as unknown as Parameters<typeof unixfs>[0])
    return (await files.stat(cid, { path: name, signal })).cid
  } catch (error) {
    if (error instanceof Error && ['NotFoundError', 'DoesNotExistError', 'BadPathError'].includes(error.name))
      return undefined
    throw error
  }
}

function notFound(parent: string, name: string): CodedError {
  return new CodedError('E_PATH_NOT_FOUND', `there is no "${name}" in ${parent}`, {
    hint: `list the directory with ${kairos(`ls ${parent}`)}`,
  })
}
