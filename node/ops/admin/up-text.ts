import type { Role } from '../../../protocols/admission/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import type { Finding } from '../../base/host/findings.ts'
import type { Scope } from '../../mesh/network/index.ts'
import { describeWaiting } from '../status/index.ts'
import { LEFT_MESH, type Running } from './bring-up.ts'

/** What `kairos up --json` prints. */
export interface UpDocument extends Running {
  outcome: 'created' | 'joined' | 'existing'
  meshName: string
  meshId: string
  peerId: string
  name: string
  role: Role
  cell: string
  ready: boolean
  reasons: string[]
  /** Present while the first node of a new operator waits for the votes of others. */
  admission?: Finding
  /** From where the node's own addresses can be dialled. */
  scope: Scope | null
  api: string
  path: string
}

const RUNS: Readonly<Record<Running['runs'], string>> = {
  service: 'as a service',
  background: `in the background, until ${kairos('stop')} or the next boot`,
  elsewhere: `in a process that ${kairos('up')} did not start`,
}

const REACH: Readonly<Record<Scope, string>> = {
  internet: 'Other machines can join it at its public address.',
  lan: 'Machines on this LAN or VPN can join it.',
  machine: 'Only nodes on this machine can join it.',
}

/**
 * @param advice - sentences about the service, which stand before the next step
 * @param program - how a command for this node begins
 */
export function describeUp(document: UpDocument, advice: readonly string[], program: string): string[] {
  const { outcome, meshName, name, role, runs, wasRunning, ready, reasons, scope, admission } = document
  const node = role === 'full' || role === 'light' ? `a ${role} node` : `a ${role}`
  const done = {
    created: `Created the mesh "${meshName}", with this machine as its node ${name}.`,
    joined: `Joined the mesh "${meshName}" as ${name}, ${node}.`,
    existing: `This machine is already in the mesh "${meshName}" as ${name}, ${node}.`,
  }[outcome]
  const runsHow = `The node ${wasRunning ? 'already runs' : 'runs'} ${RUNS[runs]}.`
  if (reasons.includes(LEFT_MESH))
    return [
      `The cell ${document.cell} has left the mesh "${meshName}", so ${name} has only what this cell stores.`,
      runsHow,
      ...advice,
      `Copy what you need, and then run ${kairos('stop')}. ${kairos('doctor')} says how to return.`,
    ]
  const isReachNews = outcome === 'created' || (outcome === 'existing' && role === 'full')
  return [
    done,
    runsHow,
    ...(isReachNews && scope !== null ? [REACH[scope]] : []),
    ...advice,
    ...(ready
      ? []
      : [admission ? describeWaiting(admission).join(': ') : `It is not ready yet: ${reasons.join('; ')}.`]),
    `Next: ${program} ${ready || admission ? (outcome === 'created' ? 'invite' : 'status') : 'doctor'}`,
  ]
}
