import { randomBytes, randomInt } from 'node:crypto'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import * as Digest from 'multiformats/hashes/digest'
import { pinOf } from '../../../../consensus/cell-state/index.ts'
import { proofOf, SALT_BYTES } from '../../../../protocols/audit/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { callNode } from '../../../mesh/calls/index.ts'
import { followedLinks, isLeaf, type GetBlock } from '../../../files/content/index.ts'
import { expectationOf, randomBlocks } from '../../../files/pins/index.ts'
import { nodesOf } from './calls.ts'
import { MAX_PROOF_BLOCKS, proveBlocks } from './peer-routes.ts'

const DESCENTS = 16
const MAX_DESCENT_BLOCKS = 256

/** The blocks of one root that a host is asked for, as multihashes. */
export interface Challenge {
  root: string
  blocks: Uint8Array[]
}

function getterOf({ content, cellState }: NodeContext, root: string): GetBlock {
  return content.fetch([], { members: pinOf(cellState!.tree, root)?.allocations ?? [] })
}

/** A node that does not hold the root itself walks down from it along random links. */
export async function drawChallenge(node: NodeContext, root: string, signal: AbortSignal): Promise<Challenge> {
  const { local } = node.content
  const top = CID.parse(root)
  if ((await local.get(top))?.state === 'pinned') return { root, blocks: await randomBlocks(local, top, randomBytes) }
  const get = getterOf(node, root)
  const found = new Map<string, Uint8Array>()
  for (let ends = 0, reads = 0, cid = top; ends < DESCENTS && reads < MAX_DESCENT_BLOCKS; reads++) {
    found.set(cid.toString(), cid.multihash.bytes)
    const links = isLeaf(cid) ? [] : followedLinks(cid, await get(cid, signal))
    if (links.length === 0) ends++
    cid = links.length === 0 ? top : links[randomInt(links.length)]!
  }
  return { root, blocks: [...found.values()].slice(-MAX_PROOF_BLOCKS) }
}

/**
 * Has a node of the host prove that it holds a root. The host's own audits cover its other copies.
 *
 * @returns undefined if no holder answers, or if this cell cannot read the blocks itself
 */
export async function isProven(
  node: NodeContext,
  { host, subject, holders }: { host: string; subject: string; holders: readonly string[] },
  { root, blocks }: Challenge,
  signal: AbortSignal,
): Promise<boolean | undefined> {
  const get = getterOf(node, root)
  const salt = randomBytes(SALT_BYTES)
  const read = (hash: Uint8Array) => get(CID.createV1(raw.code, Digest.decode(hash)), signal)
  const expected = await expectationOf(salt, blocks, read).catch(() => signal.throwIfAborted())
  if (!expected) return undefined
  const own = new Set(nodesOf(node, host).map(String))
  for (const holder of holders.filter((peerId) => own.has(peerId))) {
    try {
      const request = { subject, root, salt, blocks: expected.blocks }
      const { digest } = await callNode(node, holder, proveBlocks, request, { signal })
      return digest !== null && Buffer.from(digest).equals(proofOf(expected.digest, holder))
    } catch {
      signal.throwIfAborted()
    }
  }
  return undefined
}
