import type { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { checkName } from '../../../protocols/shared/content-path.ts'
import { Entries, isDirectoryNode, type DirectoryNode } from './directory-reader.ts'
import type { Change, TreeEntry } from './schemas.ts'
import { checkDepth } from './tree-depth.ts'
import type { TreeOptions } from './tree.ts'
import { decodeNode } from './unixfs-node.ts'

/** The entries of one directory whose blocks are read at once. */
const AT_ONCE = 64
/** A batch is passed on when it has this many changes, or has waited this long. */
const [BATCH_CHANGES, BATCH_MS] = [512, 200]

export interface Side extends TreeOptions {
  cid: CID
}

export interface Comparison {
  before?: Side | undefined
  after: Side
  /**
   * The reader has a listing of `before`, and wants to make it one of `after`. It needs no row for what lay in a removed
   * directory. Whatever cannot be read of `before` counts as absent, so that `after` is listed in full there.
   */
  isPatch?: boolean
}

type Link = { cid: CID; dagSize?: number | undefined }
type Pair = [path: string, before: Link | undefined, after: Link | undefined]

interface Seen {
  entry: TreeEntry
  directory?: DirectoryNode
}

interface Step {
  path: string
  before: Seen | undefined
  after: Seen | undefined
}

/**
 * Yields the entries that differ between two trees, a directory before what it holds, sorted by name. Equal CIDs end the
 * descent, also within a sharded directory, so the cost is that of the change. The path of the root is empty.
 *
 * @throws {CodedError} E_PATH_UNSAFE, E_DAG_TOO_LARGE, E_NOT_UNIXFS, and as a fetch
 */
export async function* compareTrees(comparison: Comparison): AsyncGenerator<Change[]> {
  const { before, after, isPatch } = comparison
  if (before?.cid.equals(after.cid)) return
  const tolerate = (error: unknown): undefined => {
    if (!isPatch) throw error
  }
  const look = async ([path, old, now]: Pair): Promise<Step> => {
    const both = await Promise.all([old && see(old, before!).catch(tolerate), now && see(now, after)])
    return { path, before: both[0], after: both[1] }
  }
  // Both lists are reversed, and a stack replaces recursion because a tree may be deep.
  const open: { pairs: Pair[]; steps: Step[] }[] = [{ pairs: [['', before, after]], steps: [] }]
  let [batch, sentAt]: [Change[], number] = [[], performance.now()]
  for (let top = open.at(-1); top !== undefined; top = open.at(-1)) {
    if (top.steps.length === 0) top.steps = await Promise.all(top.pairs.splice(-AT_ONCE).map(look))
    const step = top.steps.pop()
    if (step === undefined) {
      open.pop()
      continue
    }
    checkDepth(open.length - 1, step.path)
    if (step.after?.directory ?? (!isPatch && step.before?.directory)) {
      let pairs = await pairsIn(step, comparison).catch(tolerate)
      if (pairs === undefined) {
        step.before = undefined
        pairs = await pairsIn(step, comparison)
      }
      open.push({ pairs, steps: [] })
    }
    const sides = { ...(step.before && { before: step.before.entry }), ...(step.after && { after: step.after.entry }) }
    if (batch.push({ path: step.path, ...sides }) < BATCH_CHANGES && performance.now() - sentAt < BATCH_MS) continue
    yield batch
    ;[batch, sentAt] = [[], performance.now()]
  }
  if (batch.length > 0) yield batch
}

/** A raw block is not read, because its directory states its size. */
async function see({ cid, dagSize }: Link, { get, signal }: TreeOptions): Promise<Seen> {
  if (cid.code === raw.code && dagSize) return { entry: { type: 'file', cid: cid.toString(), size: dagSize } }
  const node = decodeNode(cid, await get(cid, signal))
  const common = { cid: cid.toString(), ...node.attributes }
  if (isDirectoryNode(node)) return { entry: { type: 'directory', size: 0, ...common }, directory: node }
  if (node.type === 'symlink') return { entry: { type: 'symlink', size: 0, link: node.target, ...common } }
  return { entry: { type: 'file', size: node.size, ...common } }
}

/** @returns the entries of two directories that differ, the last name first */
async function pairsIn({ path, ...step }: Step, { before, after }: Comparison): Promise<Pair[]> {
  const [old, now] = [new Entries(step.before?.directory), new Entries(step.after?.directory)]
  while (old.parts.size + now.parts.size > 0) {
    for (const part of old.parts.keys()) if (now.parts.delete(part)) old.parts.delete(part)
    await Promise.all([before && old.readLevel(before), now.readLevel(after)])
  }
  const names = [...now.links.keys()].filter((name) => !now.links.get(name)!.cid.equals(old.links.get(name)?.cid))
  for (const name of old.links.keys()) if (!now.links.has(name)) names.push(name)
  const prefix = path === '' ? '' : `${path}/`
  return names
    .sort()
    .toReversed()
    .map((name) => [prefix + checkName(name), old.links.get(name), now.links.get(name)])
}
