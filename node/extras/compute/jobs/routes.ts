import { z } from 'zod'
import { defineRoute } from '../../../base/http/route.ts'
import { lineOfText, stale } from '../../../base/http/shapes.ts'
import { gateSignal } from '../../sensing/gates/index.ts'
import { DEFAULTS, fields } from './spec.ts'

const state = z.enum(['waiting', 'assigned', 'done', 'failed', 'cancelled', 'disputed'])
const path = z.string().min(1).max(4096)
const id = z.string().min(1).max(100).describe('The job’s id, or enough of its beginning')
const waitSeconds = z.number().min(0).max(60).default(0).describe('Wait at most this long for the job to end')
const cid = z.string().nullable()

const nodeVerdict = z
  .object({ node: z.string(), peerId: z.string(), inputsHeld: z.int(), obstacle: z.string().nullable() })
  .meta({ id: 'JobNodeVerdict' })

const job = z
  .object({
    id: z.string().describe('The CID of the job’s document'),
    name: z.string(),
    program: z.string(),
    submitters: z.array(z.string()).exactOptional().describe('Who submitted it, such as `owner` or `token:shop`'),
    state,
    node: z.string().nullable().describe('The node to which it is or was assigned'),
    reason: z.string().nullable().describe('Why it waits, or how it ended'),
    whenLocked: gateSignal.exactOptional(),
    cause: z.string().nullable().describe('The kind of failure, such as `time` or `memory`'),
    result: cid.describe('A directory with `stdout`, `exit-code` and `out`'),
    runtime: z
      .string()
      .exactOptional()
      .describe('The runtime, and the versions of ICU and the engine, that made the result'),
    exitCode: z.int().nullable(),
    log: cid.describe('Its stderr'),
    votes: cid.describe('The signed votes of the operators that checked it'),
    retries: z.int(),
    changed: z.iso.datetime(),
    phase: z.enum(['queued', 'fetching', 'running', 'checking']).exactOptional().describe('As observed on its node'),
    nodes: z.array(nodeVerdict).exactOptional().describe('While it waits, why each node does not take it'),
    isRemembered: z.boolean().exactOptional().describe('The result is that of an earlier run'),
  })
  .meta({ id: 'Job' })
export type JobDocument = z.output<typeof job>
export type NodeVerdict = z.output<typeof nodeVerdict>

const request = z.strictObject({
  program: path.describe('CID of a WASI module or of a packed script'),
  name: lineOfText(64).exactOptional().describe('Shown in lists'),
  args: fields.args.default([]),
  env: fields.env.default({}),
  stdin: path.exactOptional(),
  inputs: z.record(fields.inputName, path).default({}).describe('CID, CID/path or @name of each entry of /in'),
  after: id.exactOptional().describe('Start when this job is done, with its result as /in/after'),
  memoryBytes: fields.memoryBytes.default(DEFAULTS.memoryBytes),
  outputBytes: fields.outputBytes.default(DEFAULTS.outputBytes),
  fuel: fields.fuel.exactOptional().describe('The most calls and loop iterations'),
  random: z.boolean().default(false).describe('Give it real randomness. It then runs anew at each submission'),
  timeLimitSeconds: fields.timeLimitSeconds.default(DEFAULTS.timeLimitSeconds),
  labels: z.record(z.string().max(63), lineOfText(94)).default({}).describe('Labels that the node must have'),
  region: lineOfText(64).exactOptional().describe('Prefer nodes with this region label'),
  idle: z.boolean().default(false).describe('Run only on a node that has nothing else to do'),
  whenLocked: gateSignal.exactOptional(),
  operators: z.int().min(1).max(16).default(1).describe('How many operators run it, this one included'),
  agree: z.int().min(1).max(16).exactOptional().describe('How many must sign the same result; by default a majority'),
})
export type JobRequest = z.output<typeof request>

/** The handler decides, because a token that may run jobs may read its own without `job.read`. */
const ownJobs = { resources: () => [], takesNoPrefix: true } as const

export const runJob = defineRoute({
  method: 'POST',
  path: '/api/v1/jobs/run',
  policy: 'admin',
  action: 'job.run',
  waitsFor: 'the job to end',
  peers: { from: 'cell', waitMs: Infinity },
  summary:
    'Submits a job, or answers it from a remembered result. A token also needs content.read for what the job reads.',
  params: request.extend({
    rerun: z.boolean().default(false).describe('Run it again and compare the results'),
    keep: z.array(path).max(32).default([]).describe('Inputs to pin while the job is remembered; needs pin.write'),
    waitSeconds,
  }),
  answers: { document: job },
})

export const planJob = defineRoute({
  method: 'POST',
  path: '/api/v1/jobs/plan',
  policy: 'read',
  action: 'job.read',
  peers: { from: 'cell' },
  summary: 'Says where a job would run now, and why not elsewhere. Nothing is submitted.',
  params: request,
  answers: {
    document: z.object({
      id: z.string(),
      node: z.string().nullable(),
      result: cid,
      nodes: z.array(nodeVerdict),
      closedGate: z.string().exactOptional().describe('Why its gate is closed'),
    }),
  },
})

export const listJobs = defineRoute({
  method: 'GET',
  path: '/api/v1/jobs/ls',
  policy: 'read',
  action: 'job.read',
  ...ownJobs,
  peers: { from: 'cell' },
  summary: 'Lists the jobs of the cell, oldest first.',
  params: z.strictObject({ state: state.exactOptional().describe('Only jobs in this state'), stale }),
  answers: { rows: job },
})

export const showJob = defineRoute({
  method: 'GET',
  path: '/api/v1/jobs/status',
  policy: 'read',
  action: 'job.read',
  ...ownJobs,
  peers: { from: 'cell', waitMs: Infinity },
  summary: 'Shows a job, and why it waits or how it ended.',
  params: z.strictObject({ id, waitSeconds, stale }),
  answers: { document: job },
})

export const jobLogs = defineRoute({
  method: 'GET',
  path: '/api/v1/jobs/logs',
  policy: 'read',
  action: 'job.read',
  ...ownJobs,
  peers: { from: 'cell' },
  summary: 'Returns what a job has written to stderr, also while it runs.',
  params: z.strictObject({ id }),
  answers: { document: z.object({ id: z.string(), state, stderr: z.string(), result: cid }) },
})

export const cancelJob = defineRoute({
  method: 'POST',
  path: '/api/v1/jobs/cancel',
  policy: 'admin',
  action: 'job.run',
  peers: { from: 'cell' },
  summary: 'Cancels a job that waits or runs.',
  subject: ['id'],
  params: z.strictObject({ id }),
  answers: { document: job },
})
