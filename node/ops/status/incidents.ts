import { warning, type Finding } from '../../base/host/findings.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { alerts } from '../alerts/index.ts'
import { isProblem } from './health.ts'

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
    ...firing.map(({ id, text, action }) => warning(`alert ${id}`, text, action)),
  ]
}
