import { CID } from 'multiformats/cid'
import { pinOf } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { parsePath } from '../../../../protocols/shared/content-path.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { followedLinks, isInline, isLeaf } from '../../content/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Asker } from '../../../base/http/caller.ts'
import { demand, mayAccess } from '../../../base/http/rights.ts'
import { outsideIpfs } from '../optional.ts'
import { grantsOn } from './grants.ts'
import { isWhollyPublic, publicRoots } from './public-marks.ts'

/** The search for a block within the public pins gives up after reading this many. */
const MAX_SEARCHED = 100_000

/**
 * Tells why the content at `CID[/path]` may not be published, or returns undefined if it may. The path's root decides,
 * because a stranger's directory can lead to private content that was built here.
 */
export async function publishingRisk(
  node: NodeContext,
  path: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const root = parsePath(path).root.toV1()
  await node.cellState!.read()
  const whole = publicRoots(node.cellState!.tree, node.clock.latest())
    .filter(({ cid, mode, withheld }) => withheld?.length === 0 && (mode === 'recursive' || isLeaf(CID.parse(cid))))
    .map(({ cid }) => cid)
    .toArray()
  if (whole.includes(String(root))) return undefined
  const risk = isInline(root)
    ? `${root} is an identity CID, which contains its own data and which anybody can construct`
    : await (await node.load(outsideIpfs)).publishingRisk(root, signal)
  return risk === undefined || (await isBelow(node, whole, root, signal)) ? undefined : risk
}

/** @throws {CodedError} E_INVALID_INPUT */
export async function requirePublishable(node: NodeContext, path: string, signal: AbortSignal): Promise<void> {
  const risk = await publishingRisk(node, path, signal)
  if (risk === undefined) return
  throw new CodedError('E_INVALID_INPUT', `${risk}; publishing it could expose private content`, {
    hint: `add the files again, or start the node that added them; or check it with ${kairos(`ls ${path}`)}, and as the owner publish it with ${kairos('pin add --confirm-public')}`,
  })
}

function isShared({ cellState }: NodeContext, root: CID): boolean {
  const grants = grantsOn(cellState!.tree, pinOf(cellState!.tree, `${root.toV1()}`))
  return grants.some(({ reason, isDirect }) => (reason === 'pin' || reason === 'name') && !isDirect)
}

/** Tells why content may not be shared with another cell, or returns undefined if it may. */
export async function sharingRisk(node: NodeContext, path: string, signal: AbortSignal): Promise<string | undefined> {
  const risk = isShared(node, parsePath(path).root) ? undefined : await publishingRisk(node, path, signal)
  return risk && `${risk}, so it may link to private content`
}

/** Whether the asker may read content, or has added it. @param path - how the caller has written it */
export async function isKnownToCaller(node: NodeContext, cid: string, asker: Asker, path = cid): Promise<boolean> {
  if ([cid, `${path}/`].some((one) => mayAccess(asker.caller, 'content.read', one))) return true
  return (await node.content.guardOf(asker)?.isOwn(CID.parse(cid), asker.signal)) === true
}

/**
 * An asker gives private content to new readers only if it may read it, or has added it.
 *
 * @throws {CodedError} E_FORBIDDEN
 */
export async function requireMayGive(
  node: NodeContext,
  cid: string,
  asker: Asker,
  { act = 'sharing', path }: { act?: 'sharing' | 'publishing' | 'naming'; path?: string | undefined } = {},
): Promise<void> {
  if (await isKnownToCaller(node, cid, asker, path)) return
  const tree = node.cellState?.tree
  if (tree && (isWhollyPublic(tree, cid) || (act === 'sharing' && isShared(node, CID.parse(cid))))) return
  const hint = `${cid} is private, so ${act} it needs content.read, unless the caller has just added it on this node`
  demand(asker.caller, 'content.read', cid, hint)
}

/** Reads only the blocks that this node has. */
async function isBelow({ content }: NodeContext, roots: readonly string[], sought: CID, signal: AbortSignal) {
  const queue = new Set(roots)
  let left = MAX_SEARCHED
  for (const text of queue) {
    signal.throwIfAborted()
    if (left-- === 0) break
    const cid = CID.parse(text)
    const bytes = isLeaf(cid) ? undefined : await content.stored(cid, 'checksum')
    for (const link of bytes === undefined ? [] : followedLinks(cid, bytes)) {
      if (link.equals(sought)) return true
      if (!isLeaf(link) && queue.size < MAX_SEARCHED) queue.add(String(link))
    }
  }
  return false
}
