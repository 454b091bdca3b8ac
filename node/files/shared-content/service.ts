import type { CID } from 'multiformats/cid'
import { backoffMs } from '../../../protocols/shared/backoff.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { sleep } from '../../../protocols/shared/pause.ts'
import { memberId } from '../../../protocols/shared/peer-id.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Caller } from '../../base/http/caller.ts'
import { servePeer } from '../../base/http/peer-route.ts'
import { ALL_RESOURCES, mayAccess } from '../../base/http/rights.ts'
import { serve } from '../../base/http/serve.ts'
import { callCell } from '../../mesh/calls/index.ts'
import { fullNodesOf } from '../../mesh/membership/index.ts'
import { isInline, type GetBlock } from '../content/index.ts'
import { requireMayGive } from '../pins/index.ts'
import { Access } from './access.ts'
import { FeatureData } from './feature-data.ts'
import { findPinned, listGuards, noteUnchecked } from './peer-routes.ts'
import { sharePin } from './routes.ts'
import { listPinnedElsewhere } from './pinned-elsewhere.ts'
import { setPinShare } from './share-pin.ts'
import type { SharedContent } from './types.ts'
import { markUnchecked } from './unchecked.ts'

/** The holders of the other cell may still be fetching the block, or may not yet know that it is shared. */
const SUPPLY_MS = 30_000
const MAX_SUPPLIERS = 8

export function create(node: NodeContext): RunningFeature<SharedContent> {
  const [access, featureData] = [new Access(node), new FeatureData(node)]
  const share: SharedContent['share'] = async (params, asker) => {
    // The full node knows only the rights of a light node, and not those of its caller.
    if (params.share.some((word) => word !== 'none')) await requireMayGive(node, params.cid, asker)
    return node.cellState === undefined
      ? (await callCell(node, sharePin, params, { signal: asker.signal })).audience
      : setPinShare(node, params, asker.signal)
  }
  return {
    start: () => access.scopes.start(),
    stop: async () => void (await Promise.all([access.scopes.stop(), featureData.stop()])),
    async onRewind() {
      access.scopes.rescan()
      await featureData.rescan()
    },
    provides: {
      share,
      mayServe: (peerId, cid) => access.mayServe(peerId, cid),
      isOpenTo: (cell, cid) => access.isOpenTo(cell, cid),
      pinnedElsewhere: (root, blocks, signal) => listPinnedElsewhere(node, root, blocks, signal),
      markUnchecked: (key, signal) => markUnchecked(node, key, signal),
      featureData,
      // The node is stopping, or the next request tries again.
      catchUp: () => access.scopes.catchUp().catch(() => undefined),
      give: (cell, cid) => access.give(cell, cid),
      lend: (reader, scopes, until) => access.lend(reader, scopes, until),
      suppliedBy: (peerId, cell) => suppliedBy(node, access, peerId, cell),
    },
    handlers: [
      servePeer(listGuards, async ({ params, caller }) => featureData.answer(params.blocks, caller)),
      servePeer(noteUnchecked, async ({ params, signal }) => (await markUnchecked(node, params.key, signal), null)),
      servePeer(findPinned, ({ params: { root, blocks } }) =>
        Promise.all(blocks.map(node.content.local.pinnedBeside(root))),
      ),
      serve(sharePin, async ({ params, caller, asker }) => {
        if (params.confirm && !mayConfirm(caller))
          throw new CodedError('E_FORBIDDEN', 'only the owner may confirm that content is shared')
        return { audience: [...(await share(params, asker))] }
      }),
    ],
  }
}

/** The owner of a node that reads all content could also add it again, and share it as built. */
function mayConfirm(caller: Caller): boolean {
  const isNode = caller.peer !== undefined && caller.subject === undefined
  return caller.may === undefined || (isNode && mayAccess(caller, 'content.read', ALL_RESOURCES))
}

function suppliedBy(node: NodeContext, access: Access, peerId: string, cell: string): GetBlock {
  const { content, network } = node
  const connected = fullNodesOf(node, cell).filter((peer) => network.libp2p.getConnections(peer).length > 0)
  const holders = [memberId(peerId), ...connected.slice(0, MAX_SUPPLIERS)]
  const fromAnybody = content.fetching({ holders })
  const fromCell = content.fetching({ holders, isRemote: true, maySearch: () => false })
  async function supply(cid: CID, signal: AbortSignal): Promise<Uint8Array> {
    for (let round = 0, endsAt = performance.now() + SUPPLY_MS; ; round++) {
      try {
        return await fromCell(cid, signal)
      } catch (error) {
        if (codeOf(error) !== 'E_CONTENT_NOT_FOUND' || performance.now() > endsAt) throw error
      }
      await sleep(backoffMs(round, 20, 2000), signal)
    }
  }
  return async (cid, signal) => {
    if (isInline(cid) || (await access.mayServe(peerId, cid))) return fromAnybody(cid, signal)
    const bytes = await supply(cid, signal)
    await access.give(cell, cid)
    return bytes
  }
}
