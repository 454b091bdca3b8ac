import { isDeepStrictEqual } from 'node:util'
import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { good, warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { servePeer } from '../../../base/http/peer-route.ts'
import type { Handler } from '../../../base/http/serve.ts'
import { Gate } from '../../sensing/gates/index.ts'
import { HOST_RUNTIME } from '../sandbox/index.ts'
import { Assigner } from './assigner.ts'
import { JobStore, type Entry } from './job-store.ts'
import { jobOffer, offers } from './commands.ts'
import type { JobsConfig } from './config.ts'
import { documentOf, stateOf } from './documents.ts'
import { Executor } from './executor.ts'
import { changeHandlers, readHandlers, type Parts } from './handlers.ts'
import { TenantJobs } from './operators/tenant-jobs.ts'
import { commitToResult, jobProgress, revealResult } from './peer-routes.ts'
import { Roster } from './roster.ts'
import { Submitters } from './submitters.ts'

const LONG_WAIT_MS = 600_000

function peerHandlers({ executor }: Parts, tenantJobs: TenantJobs): Handler[] {
  return [
    servePeer(jobProgress, ({ params }) => executor.progress(params.job)),
    servePeer(commitToResult, async ({ params }, peer) => ({
      hash: await tenantJobs.commit(peer, params),
    })),
    servePeer(revealResult, ({ params }, peer) => tenantJobs.reveal(peer, params.job)),
  ]
}

function checks(parts: Parts): Finding[] {
  const { node, jobStore } = parts
  const isLate = ({ isAssigned, terms, parsed, changedMs }: Entry): boolean =>
    !isAssigned &&
    !terms.isIdle &&
    jobStore.checkGate({ parsed }) === undefined &&
    node.clock.now() - changedMs > LONG_WAIT_MS
  const late = jobStore.open().find(isLate)
  const disputed = jobStore.all().find(({ end }) => end?.state === 'disputed')
  const job = disputed ?? late
  if (job === undefined) return [good('jobs', `${jobStore.open().length} waiting or running`)]
  const problem = disputed ? 'has a disputed result' : 'has waited for over 10 minutes'
  const message = `a job ${problem}: ${documentOf(parts, job).reason}`
  return [warning('jobs', message, `look at ${kairos(`job status ${job.id}`)}`)]
}

/** Returns the listener that publishes and counts the ends of jobs. */
function observe({ node, jobStore, executor }: Parts): (changed: readonly Entry[]) => void {
  const running = node.metrics.gauge('kairos_jobs_running_entries', 'Jobs that run on this node')
  const waiting = node.metrics.gauge('kairos_jobs_waiting_entries', 'Jobs of the cell that wait for a node')
  const ended = node.metrics.counter('kairos_jobs_ended_total', 'Jobs that ended on this node', ['state'])
  node.metrics.beforeScrape(() => {
    running.set(executor.running)
    waiting.set(jobStore.open().filter(({ isAssigned }) => !isAssigned).length)
  })
  return (changed) => {
    for (const job of changed.filter(({ end }) => end !== undefined)) {
      const [state, result] = [stateOf(job), job.end!.result ?? null]
      if (job.node === node.membership.self.peerId) ended.inc({ state })
      node.events.publish('job', { id: job.id, name: job.terms.name, state, result })
    }
  }
}

/** Returns a function that has the cell agree on this node's offer, if a job needs it and it has changed. */
function offering({ node, jobStore, executor }: Parts): () => void {
  const cell = node.cellState!
  const self = node.membership.self.peerId
  let isUnderWay = false
  return () => {
    const [offer, agreed] = [executor.offer(), offers.get(cell.tree, self)]
    if (isUnderWay || isDeepStrictEqual(offer, agreed) || (agreed === undefined && jobStore.open().length === 0)) return
    isUnderWay = true
    const done = (): boolean => (isUnderWay = false)
    cell.submit(requestOf(jobOffer, { node: self, offer })).then(done, done)
  }
}

export function create(node: NodeContext, config: JobsConfig): RunningFeature {
  const cell = node.cellState!
  const jobStore = new JobStore(cell, new Gate(node))
  const roster = new Roster(node, jobStore)
  const executor = new Executor(node, config, jobStore)
  const submitters = new Submitters(node, jobStore)
  const assigner = new Assigner(node, jobStore, roster, submitters)
  const tenantJobs = new TenantJobs(node, config)
  const parts: Parts = { node, jobStore, roster, executor, submitters }
  const offer = offering(parts)
  let unfollow: (() => void) | undefined
  function react(): void {
    if (unfollow === undefined) return
    offer()
    executor.reconcile()
    submitters.cancelWithdrawn().catch(() => {})
    if (cell.isLeader) assigner.task.wake()
  }
  function tick(signal: AbortSignal): Promise<void> {
    executor.tick()
    if (cell.isLeader && jobStore.open().length > 0) roster.probeAll(signal)
    else roster.forget()
    react()
    return submitters.tidy()
  }
  node.api.recognizeOwners((...question) => submitters.owns(...question))
  jobStore.onChange(observe(parts))
  // The cell must finish its turn before anything is proposed.
  jobStore.onChange(() => setImmediate(react))
  return {
    async start() {
      await submitters.start()
      assigner.task.start()
      unfollow = jobStore.follow()
    },
    async stop() {
      unfollow?.()
      unfollow = undefined
      void assigner.task.stop()
      await Promise.all([executor.stop(), tenantJobs.stop()])
    },
    handlers: [...changeHandlers(parts), ...readHandlers(parts), ...peerHandlers(parts, tenantJobs)],
    tasks: [{ name: 'watch jobs', everyMs: 1000, run: tick }],
    answers: {
      async *jobs() {
        yield { ...executor.offer(), running: executor.running, runtime: HOST_RUNTIME }
      },
    },
    status: () =>
      jobStore.open().length === 0
        ? []
        : [{ label: 'jobs', text: `${jobStore.open().length} open, ${executor.running} here` }],
    checks: () => checks(parts),
  }
}
