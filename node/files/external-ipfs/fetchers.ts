import { limitRaise, requestOf } from '../../../consensus/cell-state/index.ts'
import { codeOf } from '../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { fetcherAdd, fetchers } from './commands.ts'

/** Tells members of an earlier release to ask this node before they publish. Call it before a foreign block is stored. */
export async function announceFetcher({ cellState, membership }: NodeContext): Promise<void> {
  const peer = membership.self.peerId
  if (cellState !== undefined && fetchers.get(cellState.tree, peer) === undefined)
    await cellState.submit(requestOf(fetcherAdd, { peer })).catch((error: unknown) => {
      if (codeOf(error) !== 'E_FEATURE_FULL') throw error
      // Former members have filled the list. Members that know version 6 of the commands do not look for names in it.
      return cellState.requireKnown(limitRaise.type)
    })
}
