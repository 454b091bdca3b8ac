import { command, suggest } from '../../../protocols/shared/advice.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import { warning, type Finding } from '../../base/host/findings.ts'
import type { EarlyContext } from '../../base/host/node-context.ts'
import type { TaskState } from '../../base/host/scheduler.ts'

/** Reports overdue and failing tasks. Every node runs this part. */
export function create({ scheduler, metrics }: Pick<EarlyContext, 'scheduler' | 'metrics'>): RunningFeature {
  const overdue = metrics.gauge('kairos_tasks_overdue_entries', 'Periodic tasks that have not succeeded for too long')
  const failing = metrics.gauge('kairos_tasks_failing_entries', 'Periodic tasks whose last run failed')
  metrics.beforeScrape(() => {
    const states = scheduler.states()
    overdue.set(states.filter(({ isOverdue }) => isOverdue).length)
    failing.set(states.filter(({ failures }) => failures > 0).length)
  })
  return { checks: () => scheduler.states().flatMap((state) => (state.isOverdue ? [overdueFinding(state)] : [])) }
}

function overdueFinding({ name, last }: TaskState): Finding {
  const why = last?.error === undefined ? 'its run has not ended' : `its last run failed: ${last.error}`
  const remedy = suggest`remove the cause, and try it with ${command('task run', [name])}`
  return warning('tasks', `the task "${name}" is overdue; ${why}`, remedy)
}
