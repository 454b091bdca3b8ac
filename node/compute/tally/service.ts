import { TALLY } from '../../../protocols/learn/index.ts'
import { serveCalls } from '../../../protocols/shared/call.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { serve } from '../../base/http/serve.ts'
import { addToTally, closeTally, listTallies, openTally } from './routes.ts'
import { documentOf, Tallies } from './tallies.ts'

const SWEEP_EVERY_MS = 3_600_000

export function create(node: NodeContext): RunningFeature {
  const { libp2p } = node.network
  const stopped = new AbortController()
  const tallies = new Tallies(node)
  const { trustee } = tallies
  const list = () => [...trustee.all.values()].filter(({ shares }) => shares !== null).map(documentOf)
  const open = (): number => list().filter(({ state }) => state !== 'closed').length
  const gauge = node.metrics.gauge('kairos_tally_open_entries', 'Open tallies of which this node is a trustee')
  node.metrics.beforeScrape(() => gauge.set(open()))
  return {
    async start() {
      await trustee.load()
      if (node.membership.self.role === 'full')
        await serveCalls(libp2p, TALLY, (...call) => trustee.answer(...call), stopped.signal)
    },
    async stop() {
      stopped.abort()
      await libp2p.unhandle(TALLY.id)
    },
    handlers: [
      serve(openTally, ({ params, signal }) => tallies.open(params, signal)),
      serve(addToTally, ({ params, signal }) => tallies.add(params, signal)),
      serve(closeTally, ({ params, signal }) => tallies.close(params.tally, signal)),
      serve(listTallies, () => ({ tallies: list() })),
    ],
    answers: {
      async *tally() {
        yield { open: open() }
      },
    },
    tasks: [{ name: 'delete expired tallies', everyMs: SWEEP_EVERY_MS, run: () => tallies.sweep() }],
  }
}
