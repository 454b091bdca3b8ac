import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { TaskState } from '../../base/host/scheduler.ts'
import { serve } from '../../base/http/serve.ts'
import { listTasks, runTask, type TaskRow } from './routes.ts'

const spelled = (name: string): string => name.toLowerCase().replaceAll('-', ' ')

export function create({ scheduler, clock }: NodeContext): RunningFeature {
  const timeOf = (monotonic: number): string => new Date(clock.now() + monotonic - performance.now()).toISOString()
  const rowOf = ({ phase, last, nextAt, ...state }: TaskState): TaskRow => ({
    ...state,
    state: phase,
    lastRun: last === undefined ? null : timeOf(last.at),
    durationMs: last?.durationMs ?? null,
    nextRun: phase === 'scheduled' ? timeOf(nextAt) : null,
    error: last?.error ?? null,
  })
  return {
    handlers: [
      serve(listTasks, () => ({
        time: timeOf(performance.now()),
        tasks: scheduler
          .states()
          .map(rowOf)
          .sort((a, b) => a.name.localeCompare(b.name, 'en')),
      })),
      serve(runTask, async ({ params }) => {
        const known = scheduler.states().find(({ name }) => spelled(name) === spelled(params.name))
        const state = known && (await scheduler.runNow(known.name))
        if (state !== undefined) return rowOf(state)
        throw new CodedError('E_TASK_UNKNOWN', `this node runs no task "${params.name}"`, {
          hint: `${kairos('tasks')} lists the tasks`,
        })
      }),
    ],
  }
}
