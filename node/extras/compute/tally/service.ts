import { peerIdFromString } from '@libp2p/peer-id'
import { kairos } from '../../../../protocols/shared/advice.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { servePeer } from '../../../base/http/peer-route.ts'
import { serve, type Handler } from '../../../base/http/serve.ts'
import type { Trusteeship } from './feature.ts'
import * as peerRoutes from './peer-routes.ts'
import { addToTally, closeTally, listTallies, openTally } from './routes.ts'
import { documentOf, Tallies } from './tallies.ts'
import type { Asked, Step, Steps } from './trustee.ts'

const SWEEP_EVERY_MS = 3_600_000
const steps = Object.keys(peerRoutes) as Step[]

function serveStep<S extends Step>(trustee: Steps, step: S): Handler {
  // oxlint-disable-next-line import/namespace -- the type of the step names the exports
  return servePeer(peerRoutes[step], ({ params, signal }, { peerId }) =>
    trustee[step](params as Asked<S>, peerIdFromString(peerId), signal),
  )
}

export function create(node: NodeContext): RunningFeature<Trusteeship> {
  const tallies = new Tallies(node)
  const { trustee } = tallies
  const list = () => [...trustee.all.values()].filter(({ shares }) => shares !== null).map(documentOf)
  const listOpen = (): string[] => list().flatMap(({ name, state }) => (state === 'closed' ? [] : name))
  const open = (): number => listOpen().length
  const gauge = node.metrics.gauge('kairos_tally_open_entries', 'Open tallies of which this node is a trustee')
  node.metrics.beforeScrape(() => gauge.set(open()))
  return {
    start: () => trustee.load(),
    provides: {
      listLosses: () =>
        listOpen().map((name) => ({
          message: `the tally ${name} cannot be closed without ${node.membership.self.name}`,
          remedy: `have its opener run ${kairos(`tally close ${name}`)}`,
        })),
    },
    handlers: [
      serve(openTally, ({ params, signal }) => tallies.open(params, signal)),
      serve(addToTally, ({ params, signal }) => tallies.add(params, signal)),
      serve(closeTally, ({ params, signal }) => tallies.close(params.tally, signal)),
      serve(listTallies, () => ({ tallies: list() })),
      ...(node.membership.self.role === 'full' ? steps.map((step) => serveStep(trustee, step)) : []),
    ],
    answers: {
      async *tally() {
        yield { open: open() }
      },
    },
    tasks: [{ name: 'delete expired tallies', everyMs: SWEEP_EVERY_MS, run: () => tallies.sweep() }],
  }
}
