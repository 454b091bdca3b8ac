import { labelsOf, seats } from '../../../../consensus/cell-state/index.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { requireRight } from '../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { ownWork, type Asker } from '../../../base/http/caller.ts'
import { serve } from '../../../base/http/serve.ts'
import { gather, proofOf } from './gather.ts'
import { hasStopLease } from './lease.ts'
import { endFinishedLeases } from './leases.ts'
import { nodeSource } from './node-source.ts'
import { askWithout, proveStable, releaseStop, showStable } from './routes.ts'
import { Signer } from './signer.ts'
import { askToStop, releaseLease } from './stop.ts'
import { isTurnLabel } from './turn.ts'
import type { Stability } from './types.ts'

const LEASES_EVERY_MS = 2000

export function create(node: NodeContext): RunningFeature<Stability> {
  const stopped = new AbortController()
  const signer = new Signer(node, stopped.signal)
  const gathered = (asker: Asker) => {
    // Without this right every member would refuse to answer, and a healthy mesh would seem to be down.
    requireRight(node.membership.self.allow, ['status.read'])
    return gather(node, (nonce) => signer.sign(nonce, asker.signal), asker)
  }
  const stability: Stability = {
    askToStop: (question, signal) => askToStop(nodeSource(node, ownWork(signal)), question),
    release: (peer) => releaseLease(nodeSource(node, ownWork(stopped.signal)), peer),
  }
  const { cellState, membership } = node
  const isLeased = (): boolean =>
    cellState !== undefined && hasStopLease(cellState.tree, membership.self.peerId, node.clock.now())
  return {
    provides: stability,
    stop: async () => stopped.abort(),
    answers: { stable: signer.answer },
    handlers: [
      serve(showStable, async ({ asker }) => {
        const cells = (await gathered(asker)).map(({ signed: _signed, ...cell }) => cell)
        return { isStable: cells.every(({ missing }) => missing.length === 0), cells }
      }),
      serve(proveStable, async function* ({ params, asker }) {
        yield await proofOf(node, await gathered(asker), params.from)
      }),
      serve(askWithout, ({ params, signal }) => stability.askToStop(params, signal)),
      serve(releaseStop, ({ params }) => stability.release(params.peer)),
    ],
    tasks:
      cellState === undefined
        ? []
        : [{ name: 'end leases to stop', everyMs: LEASES_EVERY_MS, run: (signal) => endLeases(node, signal) }],
    status: () => (isLeased() ? [{ label: 'lease', text: 'this node may be stopped' }] : []),
  }
}

async function endLeases(node: NodeContext, signal: AbortSignal): Promise<void> {
  const { tree } = node.cellState!
  const hasTurn = (peerId: string): boolean => [...labelsOf(tree, peerId)].some(({ key }) => isTurnLabel(key))
  if (!seats(tree).some(({ peerId }) => hasStopLease(tree, peerId, 0) || hasTurn(peerId))) return
  await endFinishedLeases(nodeSource(node, ownWork(signal)), await node.cell!.members({ stale: true }))
}
