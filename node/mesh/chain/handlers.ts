import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { servePeer } from '../../base/http/peer-route.ts'
import { serve } from '../../base/http/serve.ts'
import { answerEpochs } from './answers.ts'
import { checkChain, checkSigners } from './checks.ts'
import { publishChainEvents } from './events.ts'
import { HaltInquiry } from './halt-inquiry.ts'
import { logChain } from './logging.ts'
import { observeChain } from './metrics.ts'
import { startDuties } from './motions/duties.ts'
import { listWaiting } from './motions/waiting.ts'
import { keyOfMember } from './operations.ts'
import { askHalt } from './peer-routes.ts'
import { keepTrust, trustOfNode } from './proofs/node-trust.ts'
import { checkRecovery } from './recovery/checks.ts'
import { announceRequests } from './recovery/requests.ts'
import type * as routes from './routes.ts'
import { checkSites, registerSite, removeSite } from './reports/sites.ts'
import { checkSwitch, startSwitch } from './switch.ts'

/** Serves the chain's routes, metrics, events and checks. The chain itself is started by `node.ts`. */
export function create(node: NodeContext): RunningFeature {
  const { mesh } = node.operations
  const { recovery } = node.chain
  observeChain(node.metrics, node.chain)
  const listFailed = publishChainEvents(node.chain, node.events)
  const stopRegistering = registerSite(node)
  const stopSwitching = startSwitch(node)
  const stopKeeping = keepTrust(node)
  const [stopDuties, stopLogging, requests] = [startDuties(node), logChain(node), announceRequests(node)]
  const inquiry = new HaltInquiry(node)
  node.chain.inquire = () => inquiry.ask()
  return {
    handlers: [servePeer(askHalt, () => inquiry.answer())],
    async stop() {
      inquiry.stop()
      requests.stop()
      stopRegistering()
      stopSwitching()
      await Promise.all([stopKeeping(), stopDuties(), stopLogging()])
    },
    answers: { epochs: answerEpochs(mesh) },
    serveRoutes: (route: typeof routes) => [
      serve(route.listEpochs, ({ params }) => mesh.epochs(params)),
      serve(route.showEpoch, ({ params }) => mesh.epoch(params.height)),
      serve(route.exportEpoch, async ({ params: { height, from, report } }) =>
        whole(await mesh.exportEpoch(height, from, report)),
      ),
      serve(route.showTrust, async ({ params: { height } }) => {
        // The node's cell may be able to confirm its epochs by now.
        await node.chain.trust.confidence()
        return trustOfNode(node, height === undefined ? undefined : await node.chain.cidAt(height))
      }),
      serve(route.showValidators, () => mesh.validators()),
      serve(route.removeSignalSite, ({ params }) => removeSite(node, params.peer)),
      serve(route.listMotions, async ({ params }) => ({
        motions: await mesh.motions(),
        ...(params.failed && { failed: listFailed() }),
      })),
      serve(route.moveMotion, ({ params: { change, ...options } }) => mesh.move(change, options)),
      serve(route.voteOnMotion, ({ params: { motion, yes } }) => mesh.vote(motion, yes)),
      serve(route.withdrawMotion, ({ params }) => mesh.withdraw(params.motion)),
      serve(route.showRecovery, () => inquiry.ask().then(() => recovery.status())),
      serve(route.recoverChain, ({ params: { without, accept } }) => {
        const keys = accept.map((peer) => keyOfMember(peer, node))
        return recovery.recover(without, keys).finally(requests.look)
      }),
      serve(route.cancelRecovery, () => recovery.cancel().finally(requests.look)),
      serve(route.followRecovery, ({ params }) => recovery.follow(params.checkpoint)),
    ],
    waiting: () => listWaiting(node),
    checks: async () => [
      ...(await checkChain(node, node.clock.earliest(), node.network.isLarge)),
      ...checkSigners(node),
      ...checkSites(node),
      ...checkSwitch(node),
      ...checkRecovery(await recovery.status()),
    ],
  }
}

async function* whole(given: Uint8Array): AsyncIterable<Uint8Array> {
  yield given
}
