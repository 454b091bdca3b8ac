import { elsewhere, kairos, phrase, suggest, type Action } from '../../../protocols/shared/advice.ts'
import { someOf } from '../../base/cli/text.ts'
import { optionalService } from '../../base/host/feature.ts'
import { asUnknown, warning, type Finding } from '../../base/host/findings.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { SyncOverview } from '../../sensing/coherence/index.ts'
import { isProblem } from './health.ts'

interface Alert {
  id: string
  text: string
  action: string
  actions?: Action[]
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
  const reasons = findings.some(({ ok, check }) => !ok || check === 'admission')
    ? []
    : node.operations.readiness().reasons
  const firing = (node.ifRunning(alerts)?.alerts() ?? []).filter(
    ({ id, state, severity, isSilenced, cause, text }) =>
      state === 'firing' &&
      severity !== 'info' &&
      !isSilenced &&
      cause === null &&
      // A decision that is awaited is no incident, and `status` has its own line for it.
      !['motion', 'request'].includes(id.split('/')[0]!) &&
      !told.some(({ check }) => text.startsWith(`${check}: `)),
  )
  const connected = firing.length === 0 ? [] : connectedFellows(node)
  return [
    ...reasons.map((reason) =>
      warning('not ready', reason, `Wait a moment. If this lasts, look at ${kairos('log tail')}.`),
    ),
    ...firing.map((alert) => describeAlert(alert, findings, connected)),
    // A full node has checks of its own for this.
    ...(node.cell === undefined ? describeSilence(node.overviewNow('clocks')) : []),
  ]
}

function connectedFellows({ network, membership }: NodeContext): string[] {
  const members = network.libp2p.getPeers().flatMap((peer) => membership.member(peer) ?? [])
  return members.filter(({ cell }) => cell === membership.self.cell).map(({ name }) => name)
}

/** A node without a seat does not see the quorum of its cell, but it hears which voters have fallen silent. */
export function describeSilence({ self, nodes }: Pick<SyncOverview, 'self' | 'nodes'>): Finding[] {
  const names = nodes.filter(({ cell, state }) => cell === self.cell && state === 'silent').map(({ name }) => name)
  if (names.length === 0) return []
  const message = `this node does not hear ${someOf(names)}, and cannot know whether its cell has a quorum`
  return [
    asUnknown(warning('silent voters', message, suggest`Start them, and run ${elsewhere('doctor')} on a full node.`)),
  ]
}

/**
 * An alert outlasts its cause for a while, and its text would then contradict the rest of the screen.
 *
 * @param connected - the names of the connected nodes of this cell
 */
export function describeAlert(
  { id, text, action, actions = [] }: Pick<Alert, 'id' | 'text' | 'action' | 'actions'>,
  findings: readonly Finding[],
  connected: readonly string[] = [],
): Finding {
  const own = findings.filter(({ check }) =>
    id === 'no-quorum' ? check === 'cell' : id === check.replaceAll(' ', '-') && text.startsWith(`${check}: `),
  )
  const isBack = connected.some((name) => id === `member-down/${name.toLowerCase()}`)
  const hasPassed = isBack || (own.length > 0 && own.every((one) => !isProblem(one) && one.isUnknown !== true))
  if (!hasPassed) return warning(`alert ${id}`, text, phrase(action, ...actions))
  const remedy = 'Wait a few minutes. The alert ends by itself, unless its cause returns.'
  return warning(`alert ${id}`, `its cause has passed, and it ends soon (it was: ${text})`, remedy)
}
