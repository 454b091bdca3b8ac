import { z } from 'zod'
import {
  defineCommand,
  defineFeatureMap,
  memberOf,
  peerIdSchema,
  requireVersion,
  type Draft,
  type Result,
} from '../../../../consensus/cell-state/index.ts'
import { bytes } from '../../../../protocols/shared/fields.ts'

export const MAX_JOBS = 4096
export const MAX_SPEC_BYTES = 1792
export const MAX_RETRIES = 3
const MAX_SUBMITTERS = 12

const cid = z.string().max(64)
const count = z.int().min(0)
/** The limits of all fields together keep a record below the 4 KiB of a value. */
const text = (maxBytes: number) => z.string().refine((value) => Buffer.byteLength(value) <= maxBytes)

/** Where and how a job runs. None of this changes its result. */
const terms = z.strictObject({
  name: text(64),
  /** Each is `KEY=VALUE`. */
  labels: z.array(text(96)).max(4),
  region: text(64).exactOptional(),
  /** How many of the inputs each node held when the job was submitted. */
  held: z.array(z.tuple([peerIdSchema, count])).max(8),
  isIdle: z.boolean(),
  timeLimitSeconds: z.number().min(0.001).max(86_400),
  operators: count,
  agree: count,
})

const end = z.strictObject({
  state: z.enum(['done', 'failed', 'cancelled', 'disputed']),
  result: cid.exactOptional(),
  exitCode: count.exactOptional(),
  cause: text(16).exactOptional(),
  message: text(300).exactOptional(),
  log: cid.exactOptional(),
  votes: cid.exactOptional(),
})

const job = z.strictObject({
  spec: bytes(1, MAX_SPEC_BYTES),
  terms,
  /** The log index of the submission, and that of the latest assignment or return to the queue. */
  order: count,
  turn: count,
  retries: count,
  node: peerIdSchema.exactOptional(),
  isAssigned: z.boolean(),
  changedMs: count,
  /** The result of an earlier run, with which the next one must agree. */
  first: cid.exactOptional(),
  end: end.exactOptional(),
})
const offer = z.strictObject({ slots: count, memoryBytes: count, isIdle: z.boolean() })

/** `token` is `SUBJECT/ID`, and `signer` is the member that issued it. */
const caller = z.strictObject({
  name: text(140),
  token: text(96).exactOptional(),
  signer: peerIdSchema.exactOptional(),
})
/** A submitter waits for the job's latest run, or has only submitted an earlier one. */
const submitter = caller.extend({ isWaiting: z.boolean() })

export type Submitter = z.infer<typeof submitter>
export type Job = z.infer<typeof job>
export type Terms = Job['terms']
export type End = z.infer<typeof end>
export type Offer = z.infer<typeof offer>

export const jobs = defineFeatureMap('jobs', job, { maxKeys: MAX_JOBS, maxBytes: MAX_JOBS * 4200 })
export const offers = defineFeatureMap('job-offers', offer, { maxKeys: 128, maxBytes: 32_768 })
export const submitters = defineFeatureMap('job-submitters', z.array(submitter).max(MAX_SUBMITTERS), {
  maxKeys: MAX_JOBS,
  maxBytes: MAX_JOBS * 4200,
})
/** By job: its last two different results, each with the runtime that made it. The newest comes last. */
export const runtimes = defineFeatureMap('job-runtimes', z.array(z.tuple([cid, text(64)])).max(2), {
  maxKeys: MAX_JOBS,
  maxBytes: MAX_JOBS * 512,
})

const submission = z.strictObject({ job: cid, spec: job.shape.spec, terms, rerun: z.boolean() })
export type Submission = z.infer<typeof submission>

const OK: Result = { ok: true }

/** Returns whether the job had a result already, which then stands. */
export const jobSubmit = defineCommand({
  type: 'job-submit',
  since: 5,
  schema: submission.shape,
  grows: 1,
  returns: z.boolean(),
  apply(draft, { job: id, spec, terms, rerun }) {
    const before = jobs.get(draft.tree, id)
    const isEnough = before !== undefined && before.terms.agree >= terms.agree
    if (isEnough && before.isAssigned) return { ok: true, value: false }
    if (isEnough && before.end?.state === 'done' && !rerun) return { ok: true, value: true }
    const isWaiting = before !== undefined && before.end === undefined
    const first = before?.end?.state === 'disputed' ? undefined : (before?.end?.result ?? before?.first)
    const result = jobs.set(draft, id, {
      spec,
      // Whoever waits for a checked result must not get an unchecked one.
      terms: isEnough && isWaiting ? { ...terms, operators: before.terms.operators, agree: before.terms.agree } : terms,
      order: isWaiting ? before.order : draft.index,
      turn: draft.index,
      retries: 0,
      isAssigned: false,
      changedMs: draft.time,
      ...(first !== undefined && { first }),
    })
    return result.ok ? { ok: true, value: false } : result
  },
})

/** Adds a submitter to a job's list. A full list loses its oldest token, because the owner's wish must outlast theirs. */
export function withSubmitter(
  list: readonly Submitter[],
  by: z.infer<typeof caller>,
  before: Job | undefined,
  isRemembered: boolean,
): Submitter[] {
  const isNewRun = before?.end !== undefined && !isRemembered
  const others = list
    .filter(({ name, token }) => name !== by.name || token !== by.token)
    .map((one) => ({ ...one, isWaiting: one.isWaiting && !isNewRun }))
  if (others.length === MAX_SUBMITTERS)
    others.splice(
      Math.max(
        0,
        others.findIndex(({ token }) => token !== undefined),
      ),
      1,
    )
  return [...others, { ...by, isWaiting: !isRemembered }]
}

/** `job-forget` is released, so it cannot remove what later maps hold about the jobs that it forgets. */
function dropForgotten(draft: Draft, map: typeof submitters | typeof runtimes): void {
  if (map.use(draft.tree).keys < Math.min(MAX_JOBS, jobs.use(draft.tree).keys + 64)) return
  for (const id of Array.from(map.keys(draft.tree))) if (jobs.get(draft.tree, id) === undefined) map.delete(draft, id)
}

/** Does what `job-submit` does, and records the submitter. */
export const jobSubmitBy = defineCommand({
  type: 'job-submit-by',
  since: 6,
  schema: { ...submission.shape, by: caller },
  grows: 2,
  returns: z.boolean(),
  apply(draft, fields) {
    const before = jobs.get(draft.tree, fields.job)
    const result = jobSubmit.apply(draft, fields)
    if (!result.ok) return result
    dropForgotten(draft, submitters)
    const list = (before && submitters.get(draft.tree, fields.job)) ?? []
    const recorded = submitters.set(draft, fields.job, withSubmitter(list, fields.by, before, result.value))
    return recorded.ok ? result : recorded
  },
})

/** Submits a job with real randomness, whose document earlier releases cannot decode. */
export const jobSubmitRandom = defineCommand({
  type: 'job-submit-random',
  since: 11,
  schema: { ...submission.shape, by: caller },
  grows: 3,
  returns: z.boolean(),
  apply(draft, fields) {
    const result = jobSubmitBy.apply(draft, fields)
    if (result.ok) requireVersion(draft, 11)
    return result
  },
})

/** A move that was planned for an earlier turn is ignored. */
export const jobAssign = defineCommand({
  type: 'job-assign',
  since: 5,
  schema: { moves: z.array(z.tuple([cid, count, peerIdSchema])).max(256) },
  grows: 0,
  apply(draft, { moves }) {
    for (const [id, turn, node] of moves) {
      const before = jobs.get(draft.tree, id)
      if (before?.turn === turn && !before.isAssigned && before.end === undefined)
        jobs.set(draft, id, { ...before, node, isAssigned: true, turn: draft.index, changedMs: draft.time })
    }
    return OK
  },
})

function disputed(first: string, { result, log }: End): End {
  const message = `two runs gave different results: ${first} and ${result}`
  return { state: 'disputed', cause: 'disputed', message, ...(log !== undefined && { log }) }
}

const report = { job: cid, turn: count, how: z.enum(['final', 'accident', 'yield']), end }

/** `yield` returns a job to the queue. So does `accident`, until the job has used its retries. */
export const jobReport = defineCommand({
  type: 'job-report',
  since: 5,
  schema: report,
  grows: 0,
  apply(draft, { job: id, turn, how, end }) {
    const before = jobs.get(draft.tree, id)
    if (before === undefined) return OK
    const first = before.end?.result ?? before.first
    const changed = { ...before, isAssigned: false, changedMs: draft.time }
    // A result that a majority of operators has signed outweighs one run.
    const differs = first !== undefined && end.result !== undefined && end.result !== first
    if (differs && end.votes === undefined && before.end?.votes === undefined && (before.end || before.turn === turn))
      return jobs.set(draft, id, { ...changed, end: disputed(first, end) })
    if (before.end !== undefined || before.turn !== turn) return OK
    if (how === 'final' || (how === 'accident' && before.retries >= MAX_RETRIES))
      return jobs.set(draft, id, { ...changed, end })
    return jobs.set(draft, id, { ...changed, turn: draft.index, retries: before.retries + Number(how === 'accident') })
  },
})

/** Does what `job-report` does, and records the runtime that made the result. */
export const jobReportFrom = defineCommand({
  type: 'job-report-from',
  since: 7,
  schema: { ...report, runtime: text(64) },
  grows: 1,
  apply(draft, fields) {
    const { job: id, end, runtime } = fields
    const result = jobReport.apply(draft, fields)
    if (!result.ok || end.result === undefined || jobs.get(draft.tree, id) === undefined) return result
    dropForgotten(draft, runtimes)
    const others = (runtimes.get(draft.tree, id) ?? []).filter(([made]) => made !== end.result)
    return runtimes.set(draft, id, [...others.slice(-1), [end.result, runtime]])
  },
})

/** Two runs of a random job differ, so a late report is ignored and disputes nothing. */
export const jobReportRandom = defineCommand({
  type: 'job-report-random',
  since: 11,
  schema: { ...report, runtime: text(64) },
  grows: 1,
  apply(draft, fields) {
    const before = jobs.get(draft.tree, fields.job)
    return before?.turn === fields.turn && before.end === undefined ? jobReportFrom.apply(draft, fields) : OK
  },
})

export const jobCancel = defineCommand({
  type: 'job-cancel',
  since: 5,
  schema: { job: cid },
  grows: 0,
  apply(draft, { job: id }) {
    const before = jobs.get(draft.tree, id)
    if (before === undefined) return { ok: false, code: 'E_JOB_UNKNOWN' }
    if (before.end !== undefined) return before.end.state === 'cancelled' ? OK : { ok: false, code: 'E_JOB_ENDED' }
    return jobs.set(draft, id, { ...before, isAssigned: false, changedMs: draft.time, end: { state: 'cancelled' } })
  },
})

export const jobForget = defineCommand({
  type: 'job-forget',
  since: 5,
  schema: { ended: z.array(z.tuple([cid, count])).max(256) },
  grows: 0,
  apply(draft, { ended }) {
    for (const [id, turn] of ended) {
      const before = jobs.get(draft.tree, id)
      if (before?.turn === turn && before.end !== undefined) jobs.delete(draft, id)
    }
    return OK
  },
})

export const jobOffer = defineCommand({
  type: 'job-offer',
  since: 5,
  schema: { node: peerIdSchema, offer },
  grows: 1,
  apply(draft, { node, offer }) {
    for (const peer of Array.from(offers.keys(draft.tree)))
      if (memberOf(draft.tree, peer)?.status === 'removed') offers.delete(draft, peer)
    return offers.set(draft, node, offer)
  },
})

export const COMMANDS = [
  jobSubmit,
  jobSubmitBy,
  jobAssign,
  jobReport,
  jobReportFrom,
  jobCancel,
  jobForget,
  jobOffer,
  jobSubmitRandom,
  jobReportRandom,
]
