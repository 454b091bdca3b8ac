import type { PeerId } from '@libp2p/interface'
import { z } from 'zod'
import type { NodeContext } from '../../base/host/node-context.ts'
import { askCell, type AskRules } from '../../mesh/membership/index.ts'
import { begun, FINAL, type Inference } from './inference.ts'
import { askOnce, askPeer, checked } from './peers.ts'
import { modelRow, origin, psDocument } from './schemas.ts'

const ASKING: AskRules = { final: FINAL, maxAsked: 3 }
const listed = z.object({ models: z.array(modelRow) })

/** A light node passes each request to a full node of its cell, which routes it. */
export function createRelay(node: NodeContext): Inference {
  const viaFullNode = <T>(signal: AbortSignal, ask: (peer: PeerId) => Promise<T>): Promise<T> =>
    askCell(node, ASKING, { cell: node.membership.self.cell, signal }, ask)
  return {
    list: (signal) =>
      viaFullNode(
        signal,
        async (peer) => (await askOnce(askPeer(node, peer, { type: 'list' }, signal), listed)).models,
      ),
    ps: (signal) => viaFullNode(signal, (peer) => askOnce(askPeer(node, peer, { type: 'ps' }, signal), psDocument)),
    run: (name, job, signal) =>
      viaFullNode(signal, async (peer) => {
        const messages = askPeer(node, peer, { type: 'route', name, job }, signal)
        const first = await messages.next()
        return { origin: checked(origin, first.value), messages: await begun(messages) }
      }),
  }
}
