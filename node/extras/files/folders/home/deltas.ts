import { CID } from 'multiformats/cid'
import { code as RAW } from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import * as dagCbor from '@ipld/dag-cbor'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../../protocols/shared/key-of.ts'
import { checkWalkable, isInline, isLeaf, linksOf } from '../../../../files/content/index.ts'
import type { Folder } from './commands.ts'
import { rootsOfHead, standsAlone, tipsOf, type NumberedRoot } from './records.ts'

const MAX_DELTA_BLOCKS = 10_000
const MAX_COMMIT_BLOCKS = 1_000_000
const CHAIN_BLOCKS = 1000
/** The pin of a delta records its whole chain, so chains are short while a folder has few roots. */
const SHORT_CHAINS = { tips: 128, tipsOfHead: 32, blocks: 100 }
/** A pin follows at most 1024 links from its root, and one commit adds at most 100 deltas. */
const MAX_CHAIN_DELTAS = 900
export const MAX_LEVELS = 512
const FETCHES_AT_ONCE = 32

export type Get = (cid: CID) => Promise<Uint8Array>
/** Makes sure that this node has a block, which it need not read for that. */
type Keep = (cid: CID) => Promise<unknown>

interface Delta {
  /** Null in the deltas that stage a large commit. */
  version: string | null
  at: number
  previous: CID | null
  blocks: CID[]
}

/** Reads these blocks, a few at a time, and returns their distinct links. Leaves go to `keep`. */
export async function linksBelow(cids: readonly CID[], get: Get, keep: Keep = get): Promise<Map<string, CID>> {
  const links = new Map<string, CID>()
  let next = 0
  async function work(): Promise<void> {
    for (let cid = cids[next++]; cid !== undefined; cid = cids[next++]) {
      checkWalkable(cid)
      if (isLeaf(cid)) await keep(cid)
      else for (const link of linksOf(cid, await get(cid))) if (!isInline(link)) links.set(keyOf(link.bytes), link)
      if (links.size > 2 * MAX_COMMIT_BLOCKS) throw tooLarge()
    }
  }
  await Promise.all(Array.from({ length: FETCHES_AT_ONCE }, work)).finally(() => (next = cids.length))
  return links
}

/**
 * Fetches and returns the blocks of a version that its base lacks. The two are compared level by level, so the work
 * depends only on the size of the change. A subtree that has moved to another level counts as new, and so does
 * one below a block of the base that this node has lost.
 */
export async function fetchNewBlocks(
  version: CID,
  base: CID | undefined,
  get: Get,
  keep: Keep,
  isLost?: (cid: CID) => Promise<boolean>,
): Promise<CID[]> {
  const found: CID[] = []
  const known = new Set([keyOf(version.bytes)])
  let [added, dropped] = [[version], base === undefined ? [] : [base]]
  for (let level = 0; added.length > 0; level++) {
    for (const cid of added) found.push(cid)
    if (found.length > MAX_COMMIT_BLOCKS || level > MAX_LEVELS) throw tooLarge()
    const now = await linksBelow(added, get, keep)
    const inner: CID[] = []
    for (const cid of now.size === 0 ? [] : dropped) if (!isLeaf(cid) && !(await isLost?.(cid))) inner.push(cid)
    const before = await linksBelow(inner, get)
    dropped = [...before].flatMap(([key, cid]) => (now.has(key) ? [] : [cid]))
    added = [...now].flatMap(([key, cid]) => (before.has(key) || known.has(key) ? [] : [cid]))
    for (const key of now.keys()) known.add(key)
  }
  return found
}

function tooLarge(): CodedError {
  return new CodedError(
    'E_FOLDER_LIMIT',
    `a commit may have at most ${MAX_COMMIT_BLOCKS} new blocks in ${MAX_LEVELS} levels`,
    {
      hint: 'split the largest file, or ignore it',
    },
  )
}

/** Returns the deltas of a commit, and the chain that ends with them. */
export async function buildDeltas(
  before: Folder | undefined,
  roots: readonly NumberedRoot[],
  commit: { version: string; at: number; blocks: readonly CID[] },
): Promise<{ chain: NonNullable<Folder['chain']>; deltas: { cid: CID; bytes: Uint8Array }[] }> {
  const { version, at, blocks } = commit
  // Longer chains make a commit cost more, but keep a busy folder within the roots that a host takes.
  const tips = tipsOf(roots).length
  const isShort = tips < SHORT_CHAINS.tips && rootsOfHead(roots).length < SHORT_CHAINS.tipsOfHead
  const room = isShort ? SHORT_CHAINS.blocks : CHAIN_BLOCKS * 2 ** Math.floor(tips / 128)
  const last = before?.chain
  const open = last && last.blocks < room && last.deltas < MAX_CHAIN_DELTAS ? last : undefined
  let previous = open === undefined ? null : CID.parse(open.tip)
  const deltas = []
  for (let from = 0; from < blocks.length; from += MAX_DELTA_BLOCKS) {
    const part = blocks.slice(from, from + MAX_DELTA_BLOCKS).map(({ multihash }) => CID.createV1(RAW, multihash))
    const isLast = from + MAX_DELTA_BLOCKS >= blocks.length
    const bytes = dagCbor.encode({ version: isLast ? version : null, at, previous, blocks: part } satisfies Delta)
    previous = CID.createV1(dagCbor.code, await sha256.digest(bytes))
    deltas.push({ cid: previous, bytes })
  }
  const chain = {
    first: open?.first ?? (before?.last ?? 0) + 1,
    tip: String(previous),
    blocks: (open?.blocks ?? 0) + blocks.length,
    deltas: (open?.deltas ?? 0) + deltas.length,
  }
  return { chain, deltas }
}

/**
 * Yields the versions that were committed up to a time, newest first. Devices count versions to notice a rollback, so a
 * listing that begins among consecutive versions ends with them, and only one that begins earlier has the thinned ones.
 */
export async function* versionsOf(
  roots: readonly NumberedRoot[],
  until: number,
  get: Get,
): AsyncGenerator<{ version: string; at: number }> {
  const tips = tipsOf(roots)
  const firstConsecutive = tips.findLastIndex((_, index) => standsAlone(tips, index))
  for (const [index, { cid, chain, at }] of [...tips.entries()].reverse()) {
    // A checkpoint repeats the version before it, unless that version's delta has been released.
    if (standsAlone(tips, index) && at <= until) {
      yield { version: cid, at }
      if (index === firstConsecutive) return
    }
    if (chain === null || (tips[index - 1]?.at ?? 0) > until) continue
    for await (const delta of deltasOf(cid, get))
      if (delta.version !== null && delta.at <= until) yield { version: delta.version, at: delta.at }
  }
}

/** Yields the deltas of a chain, newest first. */
export async function* deltasOf(tip: string, get: Get): AsyncGenerator<Delta & { cid: CID }> {
  for (let cid: CID | null = CID.parse(tip); cid !== null;) {
    const delta: Delta = dagCbor.decode(await get(cid))
    yield { ...delta, cid }
    cid = delta.previous
  }
}
