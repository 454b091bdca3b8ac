import { sleeps } from '../../../../consensus/cell-state/index.ts'
import { command, onNodes, phrase, suggest, type Advice } from '../../../../protocols/shared/advice.ts'
import { currentMembers } from '../../../mesh/cell/index.ts'
import type { Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { lookAt, slug } from './tracker.ts'
import type { WatchConfig } from './config.ts'
import type { Condition } from './types.ts'

export const NO_QUORUM = 'no-quorum'
/** The causes of whatever a missing node brings about. */
const ABSENCE = [NO_QUORUM, 'member-down/', 'peers', 'chain-halted']

/** Stands for the alert that the signal which feeds the chain has stalled, whatever that signal is called. */
const FEED_STALLED = 'feed-stalled'

/** The warnings of these checks concern how the mesh is set up, and are no incident. Their failures are facts. */
const OF_SETUP = new Set([
  'cell disk',
  'cell stores',
  'drained member',
  'hosting',
  'pin repair',
  'chain rules',
  'reference',
  'reports',
  'successor',
  'upgrade',
])

/** The checks whose findings are the same on every node of a cell, so that only its leader sends them. */
const OF_CELL = new Set([
  'alerts',
  'cell answers',
  'cell learners',
  'cell links',
  'cell voters',
  'hosted copies',
  'ipns',
  'pin copies',
  'pin proofs',
  'pin repair',
  'policy',
  'quarantine',
  'chain members',
  'chain quorum',
  'chain sites',
  'chain split',
  'reports',
  'schemas',
  'token expiry',
  'tokens',
])

const CAUSES: Readonly<Record<string, readonly string[]>> = {
  peers: [NO_QUORUM],
  cell: ABSENCE,
  'cell answers': ABSENCE,
  'cell links': ABSENCE,
  'pin copies': ABSENCE,
  'pin queue': ABSENCE,
  'pin repair': ABSENCE,
  'pin space': ABSENCE,
  reachability: ABSENCE,
  'chain quorum': ABSENCE,
  chain: [...ABSENCE, 'chain-quorum'],
  'chain members': ABSENCE,
  'own report': [...ABSENCE, 'chain', 'cell-reports', FEED_STALLED],
  'cell reports': [...ABSENCE, 'chain', 'chain-members'],
  'chain sites': [...ABSENCE, 'chain-quorum', FEED_STALLED],
  reports: [...ABSENCE, 'chain-quorum', FEED_STALLED],
  'mesh clock': [...ABSENCE, 'chain-quorum', 'clock'],
  'chain clock': [...ABSENCE, 'chain-quorum', 'clock', 'machine-clock'],
  'machine clock': ['clock'],
  ipns: [NO_QUORUM],
  tasks: [NO_QUORUM],
  signal: [FEED_STALLED],
  witness: ['rewritten/'],
}

/** The findings of `doctor` that are incidents. @param feed - the name of the signal that feeds the chain */
export function findingFacts(findings: readonly Finding[], seenMs: number, feed = 'default'): Condition[] {
  const causesOf = (check: string): string[] =>
    (CAUSES[check] ?? []).map((cause) => (cause === FEED_STALLED ? `stalled/${feed}` : cause))
  return findings.flatMap(
    ({ check, ok, message, remedy, actions = [], isRisk, isAdvice, about, waitsFor }): Condition[] => {
      if (waitsFor === 'others') return []
      if (remedy === undefined || (ok && (isRisk === true || isAdvice === true || OF_SETUP.has(check)))) return []
      // Every site finds these. The facts of the signals tell them once for the cell.
      if (about?.isOfCell) return []
      return [
        {
          id: about === undefined ? slug(check) : `${about.kind}/${about.name}`,
          text: `${check}: ${message}`,
          action: phrase(remedy, ...actions),
          severity: ok ? 'warning' : 'critical',
          scope: OF_CELL.has(check) || waitsFor === 'you' ? 'cell' : 'node',
          causes: about?.kind === 'signal' ? [`stalled/${about.name}`] : causesOf(check),
          seenMs,
        },
      ]
    },
  )
}

/** The members of this node's cell that it has no connection to, except those that sleep. */
export function absentMembers({ cellState, network, membership }: NodeContext): Map<string, string> {
  if (cellState === undefined) return new Map()
  const there = new Set([membership.self.peerId, ...network.libp2p.getPeers().map(String)])
  const absent = currentMembers(cellState.tree).filter(
    ({ peerId }) => !there.has(peerId) && !sleeps(cellState.tree, peerId),
  )
  return new Map(absent.map(({ peerId }) => [peerId, membership.member(peerId)?.name || peerId]))
}

export function isAsleep({ cellState, network, membership }: NodeContext, peerId: string): boolean {
  if (cellState === undefined || peerId === membership.self.peerId || !sleeps(cellState.tree, peerId)) return false
  return !network.libp2p.getPeers().some((peer) => peer.toString() === peerId)
}

/**
 * The facts that are cheap to check. They are seen before the findings that they explain.
 *
 * @param plan - the finding with the diagnosis of the last accident that `doctor` has found
 */
export function nodeFacts(
  node: NodeContext,
  config: WatchConfig,
  absent: ReadonlyMap<string, string>,
  plan?: Finding,
): Condition[] {
  // The plan may be half a minute old, or about something else.
  const advise = (start: string, members: string[]): Advice =>
    plan?.actions?.some(({ names }) => members.some((name) => names?.includes(name)))
      ? phrase(plan.remedy!, ...plan.actions)
      : suggest`${members.length === 0 ? start : phrase(start, command('run', [], onNodes(...members)))}, and see what ${command('doctor')} advises`
  const facts = [...absent.values()].map((name): Condition => ({
    id: `member-down/${slug(name)}`,
    text: `the member ${name} is not connected`,
    action: advise('start it', [name]),
    severity: 'critical',
    scope: 'cell',
    causes: [NO_QUORUM],
  }))
  const status = node.cell?.status
  if (status !== undefined && status.voters.length > 1 && (status.leader === null || !status.hasQuorum))
    facts.push({
      id: NO_QUORUM,
      text: `the cell has no quorum${absent.size === 0 ? '' : `; not connected: ${[...absent.values()].join(', ')}`}`,
      action: advise('start the other voters', [...absent.values()]),
      severity: 'critical',
      scope: 'node',
    })
  const boundS = node.meshTime.boundMs() / 1000
  // The finding `mesh clock` covers a clock that has no bound.
  if (boundS > config.max_clock_error_s && Number.isFinite(boundS))
    facts.push({
      id: 'clock-bound',
      text: `the mesh clock may be off by ${boundS.toPrecision(2)} s, more than watch.max_clock_error_s`,
      action: lookAt('time sources'),
      severity: 'warning',
      scope: 'node',
      causes: [...ABSENCE, 'chain-quorum', 'mesh-clock'],
    })
  return facts
}
