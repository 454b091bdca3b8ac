import { CID } from 'multiformats/cid'
import { pins } from '../../../consensus/cell-state/index.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { codeOf } from '../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { callNode } from '../../mesh/calls/index.ts'
import { listOwnRoster } from '../../mesh/cell/index.ts'
import { isLeaf } from '../content/index.ts'
import type { PinnedElsewhere } from '../pins/index.ts'
import { findPinned, MAX_SOUGHT_BLOCKS } from './peer-routes.ts'

const ASK_MS = 10_000

/** Asks the other full nodes of the cell which of these blocks they hold for another pin than that of `root`. */
export async function listPinnedElsewhere(
  node: NodeContext,
  root: CID,
  blocks: readonly CID[],
  signal: AbortSignal,
): Promise<PinnedElsewhere> {
  const { self } = node.membership
  const others = listOwnRoster(node).filter(({ role, peerId }) => role === 'full' && peerId !== self.peerId)
  const [found, silent] = [new Set<CID>(), new Map<string, string>()]
  async function ask({ peerId, name }: { peerId: string; name: string }): Promise<void> {
    try {
      for (let at = 0; at < blocks.length; at += MAX_SOUGHT_BLOCKS) {
        const some = blocks.slice(at, at + MAX_SOUGHT_BLOCKS)
        const options = { signal: anySignal([signal, AbortSignal.timeout(ASK_MS)]) }
        const answers = await callNode(node, peerId, findPinned, { root, blocks: some }, options)
        for (const [place, cid] of some.entries()) if (answers[place]) found.add(cid)
      }
    } catch (error) {
      signal.throwIfAborted()
      // A node of 0.9.0 cannot say, and must not hold up the release that replaces it.
      if (codeOf(error) !== 'E_MEMBER_OUTDATED') silent.set(peerId, name)
    }
  }
  await Promise.all(others.map(ask))
  const isOutOfSight = ({ cid, mode, allocations }: { cid: string; mode: string; allocations: readonly string[] }) =>
    allocations.length > 0 &&
    allocations.every((peerId) => silent.has(peerId)) &&
    mode === 'recursive' &&
    !isLeaf(CID.parse(cid)) &&
    cid !== `${root.toV1()}`
  const unseen = silent.size === 0 ? undefined : pins(node.cellState!.tree).find(isOutOfSight)
  return { found: [...found], away: unseen?.allocations.map((peerId) => silent.get(peerId)!) ?? [] }
}
