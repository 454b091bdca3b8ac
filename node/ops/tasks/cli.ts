import { narrowTable } from '../../base/cli/narrow.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { routeVerb } from '../../base/cli/route-verb.ts'
import { humanDuration, printable } from '../../base/cli/text.ts'
import { EXIT } from '../../base/host/error-kinds.ts'
import { listTasks, runTask, type TaskRow } from './routes.ts'

const HEADER = ['TASK', 'EVERY', 'LAST RUN', 'TOOK', 'NEXT RUN', 'ERROR']

export const register: Register = (program, io) => {
  const tasks = program.command('task').description('show and start the node’s periodic work')
  examples(tasks, 'kairos tasks', 'kairos task run repair')
  routeVerb(tasks, io, listTasks, {
    name: 'ls',
    isDefault: true,
    isTable: true,
    description: 'list the tasks with their last run, next run and error',
    examples: ['kairos task ls --json'],
    text: ({ time, tasks }, width) => {
      const rows = tasks.map((task) => columns(task, Date.parse(time)))
      return narrowTable(HEADER, rows, width, { drop: ['EVERY', 'TOOK'] })
    },
  })
  routeVerb(tasks, io, runTask, {
    description: 'run a task now and wait for it; exit code 1 if it fails',
    examples: ['kairos task run repair'],
    text: ({ name, durationMs, error }) =>
      printable(error === null ? `${name} ran in ${took(durationMs)}` : `${name} failed: ${error}`),
    exitCode: ({ error }) => (error === null ? EXIT.ok : EXIT.error),
  })
}

function columns(task: TaskRow, now: number): string[] {
  const { lastRun, nextRun, state } = task
  const span = (ms: number): string => humanDuration(Math.max(0, ms) / 1000)
  const unscheduled = state === 'running' ? state : task.isIdleWork ? 'when idle' : 'when needed'
  return [
    task.name,
    span(task.everyMs),
    lastRun === null ? 'never' : `${span(now - Date.parse(lastRun))} ago`,
    took(task.durationMs),
    nextRun === null ? unscheduled : `in ${span(Date.parse(nextRun) - now)}`,
    printable([...(task.isOverdue ? ['overdue'] : []), ...(task.error === null ? [] : [task.error])].join(': ')),
  ]
}

function took(ms: number | null): string {
  if (ms === null) return '-'
  return ms < 1000 ? `${ms.toFixed(ms < 10 ? 1 : 0)}ms` : humanDuration(ms / 1000)
}
