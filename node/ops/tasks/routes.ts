import { z } from 'zod'
import { defineRoute } from '../../base/http/route.ts'
import { count, isoTime, nothing } from '../../base/http/shapes.ts'

const taskRow = z
  .object({
    name: z.string(),
    state: z.enum(['scheduled', 'waiting', 'running']).describe('`waiting` for an idle node, or for work to do'),
    everyMs: z.number(),
    isIdleWork: z.boolean(),
    isOverdue: z.boolean(),
    runs: count.describe('Since the start of this node'),
    failures: count.describe('Since the last success'),
    lastRun: isoTime.nullable(),
    durationMs: z.number().nullable(),
    nextRun: isoTime.nullable().describe('null while the task runs or waits'),
    error: z.string().nullable().describe('Why the last run failed'),
  })
  .meta({ id: 'TaskRow' })
export type TaskRow = z.output<typeof taskRow>

export const listTasks = defineRoute({
  method: 'GET',
  path: '/api/v1/tasks',
  policy: 'read',
  action: 'status.read',
  summary: 'Lists the periodic tasks of this node.',
  params: nothing,
  answers: { document: z.object({ time: isoTime, tasks: z.array(taskRow) }) },
})

export const runTask = defineRoute({
  method: 'POST',
  path: '/api/v1/tasks/run',
  policy: 'admin',
  summary: 'Runs a task now, and answers when the run has ended.',
  params: z.strictObject({
    name: z.string().min(1).max(128).describe('The name of the task; hyphens may stand for spaces'),
  }),
  answers: { document: taskRow },
})
