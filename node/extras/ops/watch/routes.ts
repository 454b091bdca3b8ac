import { z } from 'zod'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { actions } from '../../../base/host/findings.ts'
import { defineRoute } from '../../../base/http/route.ts'
import { count, isoTime, lineOfText, nothing } from '../../../base/http/shapes.ts'

export const MAX_HISTORY = 1000
export const USUAL_HISTORY = 50

export const alert = z
  .object({
    id: z.string().describe('The kind, and after a slash what it is about'),
    kind: z.string(),
    text: z.string(),
    action: z.string().describe('What to do'),
    actions,
    severity: z.enum(['info', 'warning', 'critical']),
    scope: z.enum(['node', 'cell']).describe('Whether this node or the leader of its cell sends it'),
    state: z.enum(['pending', 'firing']),
    sinceMs: z.number().describe('When it began, in Unix milliseconds'),
    cause: z.string().nullable().describe('The alert that explains this one and keeps it from firing'),
    isSilenced: z.boolean(),
    isOver: z.literal(true).exactOptional().describe('Its cause has passed, and it ends unless that returns soon'),
  })
  .meta({ id: 'Alert' })
export type Alert = z.output<typeof alert>

const change = z
  .object({
    time: isoTime,
    change: z
      .enum(['pending', 'firing', 'resolved', 'cleared', 'silenced', 'unsilenced', 'over-budget'])
      .describe('`cleared`: it ended before it fired'),
    id: z.string(),
    text: z.string(),
    alert: alert.exactOptional(),
  })
  .meta({ id: 'AlertChange' })
export type Change = z.output<typeof change>

const silence = z.object({ id: z.string(), until: isoTime, reason: z.string() }).meta({ id: 'Silence' })
const id = z
  .string()
  .regex(/^[a-z0-9._/-]{1,140}$/, `give an id as ${kairos('alerts')} shows it`)
  .describe('The id of an alert, or a kind such as `stalled`')
const read = { method: 'GET', policy: 'read', action: 'alert.read' } as const

const browsers = z.array(z.string()).exactOptional().describe('The channels of browsers, which get alerts too')

export const listAlerts = defineRoute({
  ...read,
  path: '/api/v1/alerts',
  summary: 'Lists the pending and firing alerts of this node and its cell.',
  params: nothing,
  answers: {
    document: z.object({
      time: isoTime,
      alerts: z.array(alert),
      silences: z.array(silence),
      to: z.array(z.string()).describe('The channels that alerts go to'),
      browsers,
      watched: count.describe('Series that the detector watches'),
      learning: count.describe('Those that are too new to raise a surprise'),
    }),
  },
})

export const listChanges = defineRoute({
  ...read,
  path: '/api/v1/alerts/history',
  summary: 'Lists the latest changes of alerts on this node, oldest first.',
  params: z.strictObject({
    limit: z.int().min(1).max(MAX_HISTORY).default(USUAL_HISTORY).describe('How many to show'),
  }),
  answers: { document: z.object({ changes: z.array(change) }) },
})

const series = z.object({ name: z.string(), stepS: z.number(), readings: count, isLearning: z.boolean() })
export type SeriesRow = z.output<typeof series>

export const listSeries = defineRoute({
  ...read,
  path: '/api/v1/alerts/series',
  summary: 'Lists the series that this node watches and can forecast.',
  params: nothing,
  answers: { document: z.object({ series: z.array(series) }) },
})

export const routeAlerts = defineRoute({
  method: 'POST',
  path: '/api/v1/alerts/to',
  policy: 'admin',
  subject: ['channels'],
  summary: 'Sets the channels that alerts go to, after each has accepted a test message.',
  params: z.strictObject({
    channels: z.array(z.string().max(64)).max(8),
    test: z.boolean().default(true).describe('Whether to send the test messages'),
  }),
  answers: { document: z.object({ to: z.array(z.string()), browsers }) },
})

export const silenceAlert = defineRoute({
  method: 'POST',
  path: '/api/v1/alerts/silence',
  policy: 'admin',
  action: 'alert.silence',
  resources: ({ id }) => [id],
  subject: ['id'],
  summary: 'Keeps alerts from being sent for a time, on every node of the cell.',
  params: z.strictObject({
    id,
    forSeconds: z.number().positive().max(31_536_000),
    reason: lineOfText(200).default(''),
  }),
  answers: { document: silence.extend({ matches: count.describe('Current alerts that it covers') }) },
})

export const unsilenceAlert = defineRoute({
  method: 'POST',
  path: '/api/v1/alerts/unsilence',
  policy: 'admin',
  action: 'alert.silence',
  resources: ({ id }) => [id],
  subject: ['id'],
  summary: 'Ends a silence.',
  params: z.strictObject({ id }),
  answers: { document: z.object({ id: z.string() }) },
})

export const relearnSeries = defineRoute({
  method: 'POST',
  path: '/api/v1/alerts/relearn',
  policy: 'admin',
  summary: 'Lets the cell forget what is usual for a series, and which of its sites were in step.',
  params: z.strictObject({ name: z.string().max(140).describe('A signal, or a metric of the node') }),
  answers: { document: z.object({ name: z.string() }) },
})
