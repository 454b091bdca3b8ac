import { text } from 'node:stream/consumers'
import { z } from 'zod'
import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { demand, mayAccess } from '../../../base/http/rights.ts'
import { ownWork, type Caller } from '../../../base/http/caller.ts'
import { serve, type Handler } from '../../../base/http/serve.ts'
import { callNode } from '../../../mesh/calls/index.ts'
import { Gate } from '../../sensing/gates/index.ts'
import type { JobStore, Entry } from './job-store.ts'
import { jobCancel, jobs } from './commands.ts'
import { documentOf, stateOf, verdictsOf } from './documents.ts'
import type { Executor } from './executor.ts'
import { jobProgress } from './peer-routes.ts'
import { probe } from './peers.ts'
import { place, type Candidate } from './placement.ts'
import { hasLostResult, keep } from './results.ts'
import type { Roster } from './roster.ts'
import { cancelJob, jobLogs, listJobs, planJob, runJob, showJob, type JobRequest } from './routes.ts'
import { submissionOf } from './submission.ts'
import type { Submitters } from './submitters.ts'

export interface Parts {
  node: NodeContext
  jobStore: JobStore
  roster: Roster
  executor: Executor
  submitters: Submitters
}

const offerRow = z.object({ slots: z.int(), memoryBytes: z.int(), isIdle: z.boolean() })

function find({ node, jobStore }: Parts, id: string): Entry {
  const [first, second] = jobs.keys(node.cellState!.tree, id)
  if (first !== undefined && second === undefined) return jobStore.get(first)!
  const message = first === undefined ? `the cell has no job ${id}` : `several jobs begin with ${id}`
  throw new CodedError('E_JOB_UNKNOWN', message, { hint: `${kairos('job ls -l')} lists the jobs` })
}

function findReadable(parts: Parts, caller: Caller, id: string): Entry {
  const job = find(parts, id)
  demand(caller, 'job.read', job.id)
  return job
}

async function untilEnded(parts: Parts, id: string, waitSeconds: number, signal: AbortSignal): Promise<Entry> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const finish = (): void => resolve()
  const check = (): unknown => parts.jobStore.get(id)?.end !== undefined && finish()
  const timer = setTimeout(finish, signal.aborted ? 0 : 1000 * waitSeconds)
  const unsubscribe = parts.jobStore.onChange(check)
  signal.addEventListener('abort', finish)
  check()
  await promise
  signal.removeEventListener('abort', finish)
  unsubscribe()
  clearTimeout(timer)
  return find(parts, id)
}

/** Asks the node to which a job is assigned. */
async function progressOf({ node, executor }: Parts, job: Entry, signal: AbortSignal) {
  if (job.node === node.membership.self.peerId) return executor.progress(job.id)
  const soon = anySignal([signal, AbortSignal.timeout(5000)])
  return callNode(node, job.node!, jobProgress, { job: job.id }, { signal: soon })
}

async function withWholeAfter(parts: Parts, request: JobRequest): Promise<JobRequest> {
  if (request.after === undefined) return request
  await parts.node.cellState!.read()
  return { ...request, after: find(parts, request.after).id }
}

/** Before a cell's first job no offer is agreed, so a plan asks the nodes. */
function withOffers({ node, roster, executor }: Parts, signal: AbortSignal): Promise<Candidate[]> {
  return Promise.all(
    roster.candidates().map(async (one) => {
      if (one.offer !== undefined || one.absence !== undefined) return one
      if (one.peerId === node.membership.self.peerId) return { ...one, offer: executor.offer() }
      return { ...one, offer: offerRow.safeParse(await probe(node, one.peerId, signal).catch(() => {})).data }
    }),
  )
}

export function changeHandlers(parts: Parts): Handler[] {
  const { node } = parts
  const cell = node.cellState!
  return [
    serve(runJob, async ({ params, caller, signal, asker }) => {
      const { id, spec, terms, parsed } = await submissionOf(node, await withWholeAfter(parts, params), asker)
      const used = new Set([parsed.program, parsed.stdin, ...Object.values(parsed.inputs)])
      const kept = params.keep.filter((cid) => used.has(cid) && mayAccess(caller, 'pin.write', cid))
      const rerun = params.rerun || (await hasLostResult(node, jobs.get(cell.tree, id), signal))
      const isRemembered = await parts.submitters.submit({ job: id, spec, terms, rerun }, caller, params.random)
      // The job is agreed by now, and it fails with a cause if an input is gone.
      await keep(node, kept, 'job input').catch(() => undefined)
      return { ...documentOf(parts, await untilEnded(parts, id, params.waitSeconds, signal)), isRemembered }
    }),
    serve(cancelJob, async ({ params }) => {
      await cell.read()
      const { id } = find(parts, params.id)
      await cell.submit(requestOf(jobCancel, { job: id }))
      return documentOf(parts, find(parts, id))
    }),
  ]
}

export function readHandlers(parts: Parts): Handler[] {
  const { node, jobStore, roster } = parts
  const cell = node.cellState!
  return [
    serve(planJob, async ({ params, signal, asker }) => {
      await cell.read()
      const { id, terms, parsed } = await submissionOf(node, await withWholeAfter(parts, params), asker)
      const [need, nodes] = [{ terms, memoryBytes: parsed.memoryBytes }, await withOffers(parts, signal)]
      const [chosen, before] = [place(need, nodes), jobStore.get(id)]
      const result = before?.end?.state === 'done' && before.terms.agree >= terms.agree ? before.end.result! : null
      const closedGate = parsed.whenLocked && new Gate(node).explain(parsed.whenLocked)
      const where = chosen && !closedGate ? roster.nameOf(chosen.peerId) : null
      return { id, node: where, result, nodes: verdictsOf(roster, need, nodes), ...(closedGate && { closedGate }) }
    }),
    serve(listJobs, async function* ({ params: { state, stale }, caller }) {
      if (!stale) await cell.read()
      const candidates = roster.candidates()
      for (const job of jobStore.all())
        if ((state === undefined || stateOf(job) === state) && mayAccess(caller, 'job.read', job.id))
          yield documentOf(parts, job, candidates)
    }),
    serve(showJob, async ({ params: { id, waitSeconds, stale }, caller, signal }) => {
      if (!stale) await cell.read()
      const job = await untilEnded(parts, findReadable(parts, caller, id).id, waitSeconds, signal)
      const progress = job.isAssigned ? await progressOf(parts, job, signal).catch(() => {}) : undefined
      return { ...documentOf(parts, job), ...(progress && { phase: progress.phase }) }
    }),
    serve(jobLogs, async ({ params, caller, signal }) => {
      await cell.read()
      const job = findReadable(parts, caller, params.id)
      let stderr = job.end?.log === undefined ? '' : await text(node.content.cat(job.end.log, {}, ownWork(signal)))
      if (job.isAssigned) stderr = Buffer.from((await progressOf(parts, job, signal)).log).toString()
      return { id: job.id, state: stateOf(job), stderr, result: job.end?.result ?? null }
    }),
  ]
}
