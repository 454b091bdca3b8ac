import type { PeerId } from '@libp2p/interface'
import { MODELS_PROTOCOL, serveModels } from '../../../protocols/models/index.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { notInCell, type CellState } from '../../mesh/cell/index.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import { holds, requireRight, type Limit } from '../../base/host/member-limit.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Handler } from '../../base/http/serve.ts'
import { usesCell } from '../../mesh/membership/index.ts'
import type { ModelsConfig } from './config.ts'
import { Disk } from './disk.ts'
import type { Message } from './engines/engine.ts'
import { inferenceHandlers } from './handlers.ts'
import { embed, type Inference } from './inference.ts'
import { Member } from './member.ts'
import { openAiHandlers } from './openai.ts'
import { readCall, type PeerCall } from './peers.ts'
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
  const { libp2p } = node.network
  const stopped = new AbortController()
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
    async start() {
      await disk.clean()
      async function* answer(bytes: Uint8Array, peer: PeerId, signal: AbortSignal): AsyncIterable<Uint8Array> {
        const call = readCall(bytes, node.membership.member(peer)?.role)
        const limit = node.membership.limitOf(peer)
        for await (const message of answerPeer(member, router, { call, limit }, signal))
          yield Buffer.from(JSON.stringify(message))
      }
      await serveModels({ libp2p, isOfCell: (peer) => usesCell(node, peer), answer, signal: stopped.signal })
    },
    async stop() {
      stopped.abort(new CodedError('E_STOPPING', 'the node is stopping'))
      await Promise.all([member.pool.stop(), libp2p.unhandle(MODELS_PROTOCOL)])
    },
    handlers: [...handlersOf(node, router), ...readingHandlers(node, parts), ...writingHandlers(parts, unloadRemoved)],
    answers: {
      async *models(_, { peer }) {
        const mayRead =
          peer === undefined || (usesCell(node, peer) && holds(node.membership.limitOf(peer), ['model.read']))
        if (mayRead) yield* member.pool.list()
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

async function* answerPeer(
  member: Member,
  router: Router,
  { call, limit }: { call: PeerCall; limit: Limit },
  signal: AbortSignal,
): AsyncIterable<Message> {
  if ('name' in call) requireRight(limit, ['model.use'], call.name)
  else if (call.type !== 'list') requireRight(limit, ['model.read'])
  if (call.type === 'run') return yield* member.run(call.name, call.cid, call.job, signal)
  if (call.type === 'route') {
    const { origin, messages } = await router.run(call.name, call.job, signal)
    yield origin
    return yield* messages
  }
  const isShown = ({ name }: { name: string }): boolean => holds(limit, ['model.read', 'model.use'], name)
  if (call.type === 'list') return yield { models: (await router.list(signal)).filter(isShown) }
  // A light node of 0.8.0 refuses a document without `outdated`.
  yield call.type === 'ps' ? { ...(await router.ps(signal)), outdated: [] } : await member.state()
}
