import { command, suggest } from '../../../../protocols/shared/advice.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { bad, good, warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { servePeer } from '../../../base/http/peer-route.ts'
import { serve, type Handler } from '../../../base/http/serve.ts'
import type { LearnConfig } from './config.ts'
import { costOf } from './data-sets.ts'
import { Evaluator } from './encrypted/evaluator.ts'
import { encryptedHandlers } from './encrypted/handlers.ts'
import { Participant } from './participant.ts'
import { offerPlan, readPost } from './peer-routes.ts'
import { predictRows } from './result.ts'
import * as routes from './routes.ts'

const OFFER_EVERY_MS = 10_000

function handlersOf(node: NodeContext, participant: Participant): Handler[] {
  const { data, plans } = participant
  return [
    serve(routes.addData, ({ params, signal }) => data.add(params, signal)),
    serve(routes.listData, () => ({ dataSets: data.list() })),
    serve(routes.removeData, async ({ params: { name } }) => {
      await data.remove(name)
      return { removed: name }
    }),
    serve(routes.confirmData, ({ params: { name, spent, spentDelta } }) =>
      data.confirm(name, costOf(spent, spentDelta)),
    ),
    serve(routes.proposePlan, async ({ params, signal }) => {
      const id = await plans.propose(params)
      return { ...participant.show(id), unreached: await plans.deliver(id, signal) }
    }),
    serve(routes.listPlans, ({ params: { plan } }) => ({
      plans: (plan === undefined ? [...plans.all.keys()] : plans.matching(plan))
        .map((id) => participant.show(id))
        .sort((a, b) => a.expires.localeCompare(b.expires)),
    })),
    serve(routes.previewJoin, ({ params, signal }) => participant.preview(params, signal)),
    serve(routes.joinPlan, ({ params, signal }) => participant.join(params, signal)),
    serve(routes.leavePlan, ({ params }) => participant.leave(params.plan)),
    serve(routes.predict, ({ params, signal }) => predictRows(node, params, signal)),
    servePeer(offerPlan, ({ params }, { cell }) => plans.accept(params.plan, cell).then(() => null)),
    servePeer(
      readPost,
      async ({ params: { plan, round }, signal }, { cell }) =>
        (await participant.post(plan, round, cell, signal)) ?? null,
    ),
  ]
}

function checksOf({ data, runs }: Participant): Finding[] {
  const frozen = data
    .list()
    .filter(({ isFrozen }) => isFrozen)
    .map(({ name }) =>
      warning(
        'learning',
        `the budget of ${name} is frozen`,
        suggest`run ${command('data confirm', [name, '--spent', 'EPSILON'], { if: 'chosen' })}`,
      ),
    )
  const stuck = [...runs]
    .filter(([, { problem }]) => problem !== undefined)
    .map(([id, { record }]) =>
      record.refund?.state === 'due'
        ? warning('learning', `the refund of the plan ${id} is waiting`, suggest`see ${command('learn status', [id])}`)
        : bad(
            'learning',
            `this node makes no progress in the plan ${id}`,
            suggest`see ${command('learn status', [id])}`,
          ),
    )
  return frozen.length + stuck.length === 0
    ? [good('learning', 'no budget is frozen and no plan is stuck')]
    : [...frozen, ...stuck]
}

export function create(node: NodeContext, config: LearnConfig): RunningFeature {
  const { metrics } = node
  const rounds = metrics.counter(
    'kairos_learn_rounds_total',
    'Rounds of federated learning that this node has completed',
  )
  const participant = new Participant(node, () => rounds.inc())
  const evaluator = config.encrypted_predictions ? new Evaluator(node.paths.root) : undefined
  const running = (): number => [...participant.runs.values()].filter(({ record }) => record.ending === null).length
  const gauge = metrics.gauge('kairos_learn_running_entries', 'Plans that this node has joined and that have not ended')
  metrics.beforeScrape(() => gauge.set(running()))
  return {
    start: () => participant.start(),
    async stop() {
      evaluator?.stop()
      await participant.stop()
    },
    handlers: [...handlersOf(node, participant), ...encryptedHandlers(node, evaluator)],
    answers: {
      async *learn() {
        yield { running: running() }
      },
    },
    tasks: [{ name: 'offer plans', everyMs: OFFER_EVERY_MS, run: (signal) => participant.plans.maintain(signal) }],
    checks: () => checksOf(participant),
  }
}
