import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import type { StatDocument } from './schemas.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { keyOf } from '../../../protocols/shared/key-of.ts'
import { traverse, type Visitor } from './dag.ts'
import { PIN_LIMITS } from './pins/constants.ts'
import { checkWalkable, isInline, isLeaf, writtenLinksOf } from './pins/links.ts'
import type { TreeOptions } from './tree.ts'
import { decodeNode } from './unixfs-node.ts'

/** Stand for the bytes of a block that is not there, and of a leaf that is there and need not be read. */
const [ABSENT, UNREAD] = [new Uint8Array(), new Uint8Array()]

interface Visited {
  cid: CID
  bytes: Uint8Array
  depth: number
  links: number
}

/** Yields each block of a DAG once, parents before children. */
function blocksOf(root: CID, options: TreeOptions): AsyncGenerator<Visited> {
  checkWalkable(root)
  const seen = new Set<string>()
  const visit: Visitor<number, Visited> = (bytes, { cid, context: depth }) => {
    const links = bytes === ABSENT ? [] : writtenLinksOf(cid, bytes)
    return {
      output: [{ cid, bytes, depth, links: links.length }],
      children: links.filter((link) => isNew(seen, link)).map((link) => ({ cid: link, context: depth + 1 })),
    }
  }
  return traverse({ cid: root, context: 0 }, { ...options, visit })
}

/**
 * A CARv1 of the whole DAG, each block once, parents before children (which a reader of a stream can check as it comes).
 *
 * @throws {CodedError} E_CODEC_UNSUPPORTED if the archive might lack blocks
 */
export async function* exportCar(root: CID, options: TreeOptions): AsyncGenerator<Uint8Array> {
  const { CarWriter } = await import('@ipld/car')
  try {
    const blocks = blocksOf(root, options)
    const { writer, out } = CarWriter.create([root])
    const writing = (async () => {
      try {
        for await (const block of blocks) await writer.put(block)
      } finally {
        await writer.close()
      }
    })()
    // Reported below, after the bytes before it.
    writing.catch(() => {})
    yield* out
    await writing
  } catch (error) {
    throw withHint(error, 'an archive of it might lack blocks; export it with a program that knows the codec')
  }
}

/** The blocks of this node. Nothing is fetched. */
export interface HeldBlocks {
  /** Also keeps the block from gc. */
  has(cid: CID): Promise<boolean>
  get(cid: CID): Promise<Uint8Array | undefined>
}

/** @throws {CodedError} E_CAR_INCOMPLETE, E_CODEC_UNSUPPORTED or E_DAG_TOO_LARGE, unless this node could pin the whole DAG */
export async function checkWhole(root: CID, held: HeldBlocks, signal: AbortSignal, limits = PIN_LIMITS): Promise<void> {
  const get = async (cid: CID): Promise<Uint8Array> => {
    signal.throwIfAborted()
    if (isInline(cid)) return cid.multihash.digest
    if (!(await held.has(cid))) return ABSENT
    return isLeaf(cid) ? UNREAD : ((await held.get(cid)) ?? ABSENT)
  }
  let first: CID | undefined
  let missing = 0
  let followed = 0
  try {
    for await (const { cid, bytes, depth, links } of blocksOf(root, { get, signal })) {
      followed += links
      if (depth > limits.depth || followed > limits.links) {
        const limit = `${limits.depth} links deep, with ${limits.links} links in all`
        throw new CodedError('E_DAG_TOO_LARGE', `no node can pin ${root}, because a pin can be at most ${limit}`, {
          hint: 'its blocks are stored, and nothing is pinned: pin its parts separately',
        })
      }
      if (bytes !== ABSENT) continue
      first ??= cid
      missing += 1
    }
  } catch (error) {
    throw withHint(
      error,
      `its blocks are stored, but some may be missing; ${kairos('pin add CID --mode direct')} pins a single block`,
    )
  }
  if (first === undefined) return
  const lacks = first.equals(root) ? `its root ${root}` : `${missing} or more blocks of ${root}, such as ${first}`
  throw new CodedError('E_CAR_INCOMPLETE', `the archive is incomplete: it lacks ${lacks}`, {
    hint: `its blocks are stored, and nothing is pinned: add the rest, or fetch it from peers with ${kairos(`pin add ${root} --wait`)}`,
  })
}

function withHint(error: unknown, hint: string): unknown {
  if (codeOf(error) !== 'E_CODEC_UNSUPPORTED') return error
  return new CodedError('E_CODEC_UNSUPPORTED', messageOf(error), { hint, cause: error })
}

/**
 * What a path is and how large the DAG below it: distinct blocks and their bytes. Leaves of files
 * are not fetched for it: their sizes are those that their parents state.
 */
export async function statDag(root: CID, options: TreeOptions, shallow: boolean): Promise<StatDocument> {
  const bytes = await options.get(root, options.signal)
  const node = decodeNode(root, bytes)
  const size = 'size' in node ? node.size : 0
  const type = node.type === 'shard' ? 'directory' : node.type
  const total = { cid: root.toString(), type, size, dagSize: 0, blocks: 0, ...node.attributes }
  const seen = new Set<string>()
  const count = (cid: CID, size: number): boolean => {
    if (!isNew(seen, cid)) return false
    total.blocks++
    total.dagSize += size
    return true
  }
  const visit: Visitor<undefined, never> = (bytes, { cid }) => {
    if (!count(cid, bytes.byteLength) || cid.code !== dagPb.code) return { output: [], children: [] }
    const inner = dagPb.decode(bytes).Links.filter((link) => {
      if (shallow || (link.Hash.code === raw.code && link.Tsize !== undefined)) count(link.Hash, link.Tsize ?? 0)
      else return !seen.has(keyOf(link.Hash.bytes))
      return false
    })
    return { output: [], children: inner.map((link) => ({ cid: link.Hash, context: undefined })) }
  }
  await traverse({ cid: root, context: undefined }, { ...options, visit }).next()
  return total
}

function isNew(seen: Set<string>, cid: CID): boolean {
  const key = keyOf(cid.bytes)
  if (seen.has(key)) return false
  seen.add(key)
  return true
}
