import { codeOf } from '../../../../protocols/shared/errors.ts'
import { notInCell, type CellState } from '../../../mesh/cell/index.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { holds, requireRight } from '../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { servePeer } from '../../../base/http/peer-route.ts'
import type { Handler } from '../../../base/http/serve.ts'
import type { ModelsConfig } from './config.ts'
import { Disk } from './disk.ts'
import { inferenceHandlers } from './handlers.ts'
import { embed, type Inference } from './inference.ts'
import { Member } from './member.ts'
import { jsonBytes, readJob } from './messages.ts'
import { openAiHandlers } from './openai.ts'
import { modelsOfCell, processesOfCell, runInCell, runOnMember, stateOfMember } from './peer-routes.ts'
import { readingHandlers, writingHandlers } from './registry-handlers.ts'
import { Registry } from './registry.ts'
import { createRelay } from './relay.ts'
import { Router } from './router.ts'
import type { Models } from './types.ts'

const SWEEP_MS = 60_000

export function create(node: NodeContext, config: ModelsConfig): RunningFeature<Models> {
  if (node.cellState !== undefined) return createFull(node, node.cellState, config)
  const refuse = (): never => {
    throw notInCell(node)
  }
  const relay = createRelay(node)
  return {
    provides: {
      add: async () => refuse(),
      replacedBy: async () => refuse(),
      get: async () => refuse(),
      read: refuse,
      list: (signal) => relay.list(signal),
      embed: embedderOf(relay, refuse),
    },
    handlers: handlersOf(node, relay),
    answers: { async *models() {} },
  }
}

function createFull(node: NodeContext, cell: CellState, config: ModelsConfig): RunningFeature<Models> {
  const disk = new Disk(node)
  const registry = new Registry(node, cell, disk)
  const member = new Member(node, config, registry, disk)
  const router = new Router(node, cell, registry, member)
  const parts = { registry, disk, router, installed: member.installed }
  const isPinned = (cid: string): boolean => registry.catalog.isPinned(cid)
  const unloadRemoved = (): void => member.pool.unloadIdle((cid) => !isPinned(cid))
  return {
    provides: {
      add: (model, signal) => registry.add(model, signal),
      replacedBy: (name) => registry.catalog.prepare(name),
      get: (name, signal) => registry.get(name, signal),
      read: (model, path, signal) => registry.read(model, path, signal),
      list: (signal) => router.list(signal),
      embed: embedderOf(router, (...request) => router.runHere(...request)),
    },
    start: () => disk.clean(),
    stop: () => member.pool.stop(),
    handlers: [
      ...handlersOf(node, router),
      ...readingHandlers(node, parts),
      ...writingHandlers(parts, unloadRemoved),
      ...peerHandlers(member, router),
    ],
    answers: {
      async *models(_, { peer }) {
        if (peer === undefined || holds(node.membership.limitOf(peer), ['model.read'])) yield* member.pool.list()
      },
    },
    tasks: [
      {
        name: 'model files',
        everyMs: SWEEP_MS,
        delayMs: SWEEP_MS,
        async run() {
          unloadRemoved()
          await disk.sweep(isPinned)
        },
      },
    ],
    status: member.status,
    checks: member.checks,
  }
}

function embedderOf(inference: Inference, runHere: Inference['run']): Models['embed'] {
  return async (name, texts, signal, { isLocal = false } = {}) =>
    (await embed(isLocal ? { run: runHere } : inference, name, texts, signal)).vectors
}

function handlersOf({ metrics }: NodeContext, inference: Inference): Handler[] {
  const requests = metrics.counter(
    'kairos_models_requests_total',
    'Requests for inference that this node has received, by whether an answer began',
    ['type', 'outcome'],
  )
  const counted: Inference = {
    list: (signal) => inference.list(signal),
    ps: (signal) => inference.ps(signal),
    async run(name, job, signal) {
      try {
        const answer = await inference.run(name, job, signal)
        requests.inc({ type: job.type, outcome: 'answered' })
        return answer
      } catch (error) {
        requests.inc({ type: job.type, outcome: codeOf(error) === 'E_MODEL_BUSY' ? 'busy' : 'failed' })
        throw error
      }
    },
  }
  return [...inferenceHandlers(counted), ...openAiHandlers(counted)]
}

function peerHandlers(member: Member, router: Router): Handler[] {
  return [
    servePeer(stateOfMember, () => member.state()),
    servePeer(runOnMember, async function* ({ params: { name, cid, job }, signal }) {
      for await (const message of member.run(name, cid, readJob(job), signal)) yield jsonBytes(message)
    }),
    servePeer(runInCell, async function* ({ params: { name, job }, signal }, { allow }) {
      requireRight(allow, ['model.use'], name)
      const { origin, messages } = await router.run(name, readJob(job), signal)
      yield jsonBytes(origin)
      for await (const message of messages) yield jsonBytes(message)
    }),
    servePeer(modelsOfCell, async ({ signal }, { allow }) =>
      (await router.list(signal)).filter(({ name }) => holds(allow, ['model.read', 'model.use'], name)),
    ),
    servePeer(processesOfCell, ({ signal }) => router.ps(signal)),
  ]
}
