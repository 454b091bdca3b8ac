import { hasSite } from '../../../consensus/chain/headline.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { ROLES } from '../../base/host/roles.ts'
import { ticker } from '../../base/host/task.ts'
import { unlistSite } from '../../mesh/chain/index.ts'
import { mayBeSite } from './summaries/exchange.ts'
import { servePeer } from '../../base/http/peer-route.ts'
import type { Handler } from '../../base/http/serve.ts'

const ASK_MS = 2000

/**
 * Ends this node's site once no signal of it feeds the chain. A light node cannot read the list, so it asks its cell until
 * the answer is that it is gone. It does so again after each start, because it may have stopped before that answer.
 *
 * @returns a function that stops this
 */
export function startLeaving(node: NodeContext): () => Promise<void> {
  const { chain, coherence, membership } = node
  if (!ROLES[membership.self.role].emissary) return async () => undefined
  const stopping = new AbortController()
  let isGone = false
  const isSite = (): boolean => coherence.feed !== undefined && mayBeSite(node)

  function isNeeded(): boolean {
    // A member may list this node for as long as its last report is fresh.
    if (isSite()) return (isGone = false)
    const operator = chain.state.operators.find(({ cell }) => cell === membership.self.cell)
    return !isGone && (node.firstReportedEpoch() !== undefined || (operator !== undefined && hasSite(operator)))
  }

  async function ask(): Promise<void> {
    if (!isNeeded() || (await node.hasFeed()) === undefined || isSite()) return
    if (node.cellState !== undefined) return void (isGone = await unlistSite(node, membership.self.peerId))
    const { callCell } = await import('../../mesh/calls/index.ts')
    const { leaveSites } = await import('./peer-routes.ts')
    isGone = (await callCell(node, leaveSites, {}, { signal: stopping.signal })).isGone
  }

  const note = (error: unknown): void =>
    node.log.forComponent('kairos:phase').debug('the site has not ended yet', { reason: messageOf(error) })
  const task = ticker(node, 'end the site', ASK_MS, () => ask().catch(note), isNeeded)
  const wake = (): void => void (isNeeded() && task.wake())
  task.start()
  coherence.onFeed(wake)
  const unsubscribe = chain.onFinal(wake)
  return () => {
    unsubscribe()
    stopping.abort()
    return task.stop()
  }
}

export async function serveLeaving(node: NodeContext): Promise<Handler> {
  const { leaveSites } = await import('./peer-routes.ts')
  return servePeer(leaveSites, async (_call, { peerId }) => ({ isGone: await unlistSite(node, peerId) }))
}
