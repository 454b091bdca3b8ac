import { optionalService } from '../../base/host/feature.ts'
import { warning, type Finding } from '../../base/host/findings.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { isProblem } from './health.ts'

interface Alert {
  id: string
  text: string
  action: string
  state: string
  severity: string
  isSilenced: boolean
  /** The alert that explains this one. */
  cause: string | null
}

const alerts = optionalService<{ alerts(): Alert[] }>('watch')

/**
 * Lists what is wrong although no check says so: a node that is not ready, and the alerts that fire. They stay apart
 * from the findings, of which alerts are made.
 */
export function listIncidents(node: NodeContext, findings: readonly Finding[]): Finding[] {
  const told = findings.filter(isProblem)
  const reasons = told.some(({ ok }) => !ok) ? [] : node.operations.readiness().reasons
  const firing = (node.ifRunning(alerts)?.alerts() ?? []).filter(
    ({ state, severity, isSilenced, cause, text }) =>
      state === 'firing' &&
      severity !== 'info' &&
      !isSilenced &&
      cause === null &&
      !told.some(({ check }) => text.startsWith(`${check}: `)),
  )
  return [
    ...reasons.map((reason) =>
      warning('not ready', reason, 'Wait a moment. If this lasts, look at `kairos log tail`.'),
    ),
    ...firing.map((alert) => describeAlert(alert, findings)),
  ]
}

/** An alert outlasts its cause for a while, and its text would then contradict the rest of the screen. */
export function describeAlert(
  { id, text, action }: Pick<Alert, 'id' | 'text' | 'action'>,
  findings: readonly Finding[],
): Finding {
  const own = findings.filter(({ check }) => id === check.replaceAll(' ', '-') && text.startsWith(`${check}: `))
  const hasPassed = own.length > 0 && own.every((one) => !isProblem(one) && one.isUnknown !== true)
  if (!hasPassed) return warning(`alert ${id}`, text, action)
  const remedy = 'Wait a few minutes. The alert ends by itself, unless its cause returns.'
  return warning(`alert ${id}`, `its cause has passed, and it ends soon (it was: ${text})`, remedy)
}
