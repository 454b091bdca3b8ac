import type { Alert } from '../../../../../ops/watch/routes.ts'
import type { ValidatorsDocument } from '../../../../../../mesh/chain/schemas.ts'
import type { SyncOverview, SyncRow } from '../../../../../../sensing/coherence/overview/schema.ts'
import { describeRow } from '../../../../../../sensing/coherence/overview/words.ts'
import type { CoherenceDocument } from '../../../../../../sensing/coherence/schemas.ts'
import type { PeerRow } from '../../../../../../mesh/network/schemas.ts'
import type { PinStatusDocument } from '../../../../../../files/pins/schemas.ts'
import type { StatusDocument } from '../../../../../../ops/status/schemas.ts'
import { describeWaiting, judgeHealth, type Health } from '../../../../../../ops/status/health.ts'
import { events } from '../../events.ts'
import { count, date, list, plural, shortCid } from '../../format.ts'
import { LANGUAGE } from '../../sync.ts'
import type { VerifiedEpoch } from '../../verified.ts'
import { t } from '../../words.ts'

/** What the node reports about itself and its peers. A field is undefined if it is unavailable or not loaded yet. */
export interface OverviewData {
  status: StatusDocument
  coherence: CoherenceDocument | undefined
  sync: SyncOverview | undefined
  peers: readonly PeerRow[] | undefined
  /** The number of known peers in each cell, of which `peers` may have only some. */
  cells?: readonly { cell: string; peers: number }[] | undefined
  /** In a large mesh, a node knows only some members, and connects to fewer. */
  isLarge?: boolean | undefined
  validators: ValidatorsDocument | undefined
  /** Pins that lack a copy. */
  lacking: readonly PinStatusDocument[] | undefined
  /** Whether further pins may lack a copy. */
  isLackingCut?: boolean
  alerts: readonly Alert[]
  /** The verdict that `doctor` gives too. Without it, as under a narrow token, the notes decide. */
  health?: Health | undefined
  /** The epoch from which this page has verified the chain, unless that is the genesis. */
  believed: VerifiedEpoch['since']
  recovery?: VerifiedEpoch['recovery']
}

export interface MeshNode {
  peerId: string
  name: string
  role: string
  /** The rights of a limited light node. */
  allow?: readonly string[] | undefined
  cell: string
  version: string | null
  isSelf: boolean
  isConnected: boolean
  /** The node stands for a cell whose summaries arrive, possibly through other peers. */
  isHeard?: boolean
  link: PeerRow['link']
  reachability: PeerRow['reachability']
  roundTripMs: number | null
  /** The node's hand in the picture; null if it has none. */
  t: readonly [number, number] | null
  /** The colour of that hand. */
  state: SyncRow['state']
  /** Undefined if the node has no T_sync, or is not among those that the overview lists. */
  sync: SyncRow | undefined
}

/** The phase of a clock turns once in this time. */
const CLOCK_CYCLE_MS = 10_000

function handOf({ tSync, offsetMs }: SyncRow): MeshNode['t'] {
  const angle = (2 * Math.PI * (offsetMs ?? 0)) / CLOCK_CYCLE_MS
  return tSync === null ? null : [tSync * Math.cos(angle), tSync * Math.sin(angle)]
}

/** Every node that is known here, this one first, then by operator and name. */
export function nodesOf({ status, coherence, sync, peers = [] }: OverviewData): MeshNode[] {
  const reports = new Map(coherence?.reports.filter(({ state }) => state === 'fresh').map((row) => [row.peerId, row]))
  const rows = new Map(sync?.nodes.map((row) => [row.peerId, row]))
  const heard = (peerId: string): Pick<MeshNode, 't' | 'state' | 'sync'> => {
    const [report, row] = [reports.get(peerId), rows.get(peerId)]
    const state = row?.state ?? (report?.collapsed && !report.dissents ? 'in-step' : 'unknown')
    return { t: report?.t ?? (row ? handOf(row) : null), state, sync: row }
  }
  const { peerId, name, role, allow, cell, version } = status
  const here = { version, isSelf: true, isConnected: true, link: null, roundTripMs: null }
  const self = { peerId, name, role, allow, cell, reachability: status.network.reachability, ...here, ...heard(peerId) }
  const others = peers
    .filter((peer) => peer.role !== null && peer.peerId !== peerId)
    .map(({ peerId, name, role, allow, cell, version, connected, link, reachability, roundTripMs }) => ({
      peerId,
      name,
      role: role!,
      allow,
      cell: cell ?? '',
      version,
      roundTripMs,
      isSelf: false,
      isConnected: connected,
      link,
      reachability,
      ...heard(peerId),
    }))
  return [self, ...others.sort((a, b) => a.cell.localeCompare(b.cell) || a.name.localeCompare(b.name))]
}

/** The number of nodes in each cell. This node does not know all sites of other cells, but their summaries count them. */
export function sizesOf({ status, coherence, cells = [] }: OverviewData): Map<string, number> {
  const sizes = new Map(cells.map(({ cell, peers }) => [cell, peers]))
  sizes.set(status.cell, (sizes.get(status.cell) ?? 0) + 1)
  for (const { cell, sites } of coherence?.cells ?? []) sizes.set(cell, Math.max(sites, sizes.get(cell) ?? 0))
  return sizes
}

export const sumOf = (sizes: Map<string, number>): number => [...sizes.values()].reduce((sum, size) => sum + size, 0)

const MAX_NAMED = 10
const MAX_EXPLAINED = 3
const TONES = ['bad', 'watch', 'quiet'] as const
const ALERT_TONES = { critical: 'bad', warning: 'watch', info: 'quiet' } as const

export interface Note {
  /** `bad` needs somebody now, `watch` is worth a look, `quiet` is only good to know. */
  tone: (typeof TONES)[number]
  text: string
  /** Whether it asks for a vote, which the room Chain takes. */
  isVote?: true
}

export interface Overview {
  title: string
  tone: 'good' | 'watch' | 'bad'
  notes: Note[]
}

/** The node holds an alert for a minute after its cause, so that it sends few messages. The page need not wait. */
function isOver({ id, kind, isOver: hasPassed }: Alert, { status }: OverviewData, nodes: readonly MeshNode[]): boolean {
  if (hasPassed) return true
  if (kind === 'no-quorum') return status.cells.every(({ hasQuorum, leader }) => hasQuorum && leader !== null)
  if (kind === 'motion') return !status.waiting?.some(({ about }) => id === `${about?.kind}/${about?.name}`)
  const isBack = ({ name, cell, isConnected }: MeshNode) =>
    isConnected && cell === status.cell && id === `${kind}/${name.toLowerCase()}`
  return kind === 'member-down' && nodes.some(isBack)
}

/** A light node counts as ready although its peers refuse it. */
const isRemoved = ({ isRemoved, peers, warnings }: StatusDocument): boolean =>
  isRemoved ?? (peers.connected === 0 && warnings.some((text) => /\(E_(CERT_REVOKED|MEMBER_LEFT)\)$/.test(text)))

/** The alerts of a removed node only follow from its removal. */
export const firingOf = (known: OverviewData, nodes: readonly MeshNode[]): Alert[] =>
  isRemoved(known.status)
    ? []
    : known.alerts.filter((alert) => alert.state === 'firing' && !isOver(alert, known, nodes))

const failure = (title: string, text: string): Overview => ({ tone: 'bad', title, notes: [{ tone: 'bad', text }] })

/** Whether all is well, in words. */
export function overviewOf(known: OverviewData, nodes: readonly MeshNode[]): Overview {
  if (events.lostSince !== undefined) return failure(t('The node does not answer'), t('Run `{0}`.', 'kairos run'))
  if (isRemoved(known.status))
    return failure(
      t('This node was removed from the mesh'),
      t('Its peers say so, and refuse it. It keeps its data, and `kairos doctor` says how to join again.'),
    )
  const { status, validators } = known
  const firing = firingOf(known, nodes)
  const isPast = ({ check }: Health['problems'][number]) =>
    known.alerts.some((alert) => check === `alert ${alert.id}` && !firing.includes(alert))
  const health = known.health && judgeHealth(known.health.problems.filter((one) => !isPast(one)))
  const seen = [...absencesOf(known, nodes), ...reachNotes(known), ...pinNotes(known)]
  // The verdict of the node comes late, because its checks wait for the voters.
  const missed = missedVoters(known, nodes)
  const notes = [
    ...missed,
    ...(health === undefined ? problemsOf(known) : findingsOf(known, health, firing)),
    // No note may sound worse than the verdict.
    ...seen.map((note): Note => (health?.state === 'good' ? { ...note, tone: 'quiet' } : note)),
    ...waitingOf(known, firing),
    ...outOfStep(known, firing),
    ...beliefOf(known),
  ]
  notes.sort((a, b) => TONES.indexOf(a.tone) - TONES.indexOf(b.tone))
  const operators = plural(validators?.operators.length ?? status.operators.total, t('operator'), t('operators'))
  // A light node of a large mesh receives no summaries, so it cannot count the nodes.
  const isUncounted = known.isLarge && !known.coherence?.cells.length
  const who = isUncounted ? operators : t('{0} of {1}', plural(sumOf(sizesOf(known)), t('node'), t('nodes')), operators)
  // The alerts stand above this overview, so they need no note.
  const alerts = firing.filter(({ isSilenced }) => !isSilenced).map(({ severity }) => ALERT_TONES[severity])
  const tones = new Set(
    health === undefined ? [...notes.map(({ tone }) => tone), ...alerts] : [health.state, missed[0]?.tone],
  )
  if (tones.has('bad') || (events.noQuorumSince !== undefined && !events.isUnadmitted))
    return { tone: 'bad', notes, title: t('{0}: something is wrong', who) }
  if (tones.has('watch')) return { tone: 'watch', notes, title: t('{0}, nearly all is well', who) }
  return { tone: 'good', notes, title: t('{0}, all is well', who) }
}

function missedVoters({ status: { cells, cell } }: OverviewData, nodes: readonly MeshNode[]): Note[] {
  const away = nodes.filter((one) => !one.isConnected && one.cell === cell && cells[0]?.voters.includes(one.name))
  if (away.length === 0) return []
  const text = t('Start {0}, or check the connection', list(away.map(({ name }) => name)))
  return [{ tone: 2 * away.length < cells[0]!.voters.length ? 'watch' : 'bad', text }]
}

/** The alerts stand above the overview, so what one of them says or explains is not repeated. */
function findingsOf(
  { status: { warnings, caveats = [] }, alerts }: OverviewData,
  { problems }: Health,
  firing: Alert[],
): Note[] {
  const told = alerts.filter((alert) => firing.some(({ id }) => id === alert.id || id === alert.cause))
  const isTold = ({ message, about }: Health['problems'][number]) =>
    told.some(({ id, text }) => text.endsWith(message) || (about?.kind === 'signal' && id === `stalled/${about.name}`))
  const untold = problems.filter((one) => !isTold(one))
  return [
    ...untold.map(({ check, ok, message, isRisk }): Note => ({
      tone: ok ? 'watch' : 'bad',
      text: `${isRisk ? t('If this machine died now') : check}: ${message}`,
    })),
    ...warnings.filter((text) => !caveats.includes(text)).map((text): Note => ({ tone: 'quiet', text })),
  ]
}

function waitingOf({ status: { waiting = [] } }: OverviewData, firing: Alert[]): Note[] {
  const untold = waiting.filter(({ message }) => !firing.some(({ text }) => text.endsWith(message)))
  return untold.map((one) =>
    one.about?.kind === 'motion'
      ? { tone: 'quiet', text: one.message, isVote: true }
      : { tone: 'quiet', text: describeWaiting(one)[1] },
  )
}

function problemsOf({ status: { ready, reasons, chain, cells, warnings, caveats = [] } }: OverviewData): Note[] {
  const problems = [chain.problem, ...cells.map(({ problem }) => problem)].flatMap((problem) => problem?.message ?? [])
  const told = ready ? [] : reasons
  // A reason also says where the problem is.
  const wrong = new Set([...told, ...problems.filter((problem) => !told.some((reason) => reason.includes(problem)))])
  return [
    ...[...wrong].map((text): Note => ({ tone: 'bad', text })),
    // Every small mesh has these warnings, and the Chain room says the same in plain words.
    ...warnings.filter((text) => !caveats.includes(text)).map((text): Note => ({ tone: 'quiet', text })),
  ]
}

function reachNotes({ status: { network } }: OverviewData): Note[] {
  if (network.reachability !== 'hidden') return []
  if (network.relays.length === 0)
    return [{ tone: 'watch', text: t('This node is not directly reachable and has no relay') }]
  return [
    { tone: 'quiet', text: t('This node is not directly reachable; it is reached through {0}', list(network.relays)) },
  ]
}

/** Names the first nodes, and counts the rest. */
function someOf(names: readonly string[]): string {
  const more = names.length - MAX_NAMED
  return list([...names.slice(0, MAX_NAMED), ...(more > 0 ? [t('{0} more', count(more))] : [])])
}

/** Light nodes come and go. In a large mesh, only the full nodes of one cell and the validators stay connected to each other. */
function absencesOf({ status, validators, isLarge }: OverviewData, nodes: readonly MeshNode[]): Note[] {
  const members = status.chain.role === 'validator' ? validators?.operators.flatMap((one) => one.members) : []
  const isExpected = ({ peerId, cell }: MeshNode): boolean =>
    !isLarge ||
    (status.role === 'full' && cell === status.cell) ||
    members?.find((one) => one.peerId === peerId)?.isValidator === true
  const away = nodes
    .filter((one) => !one.isConnected && one.role !== 'light' && isExpected(one))
    .map(({ name }) => name)
  if (away.length === 0) return []
  return [{ tone: 'watch', text: t('Not connected: {0}', someOf(away)) }]
}

/** A copy that is still being made is not reported. */
function pinNotes({ lacking = [] }: OverviewData): Note[] {
  const failed = lacking.filter(({ copies }) => copies.some(({ status }) => /_error$|^unexpectedly/.test(status)))
  const names = failed.slice(0, 3).map(({ cid, name, fileName }) => name || fileName || shortCid(cid))
  if (failed.length > names.length) names.push(t('{0} more', count(failed.length - names.length)))
  return names.length === 0 ? [] : [{ tone: 'watch', text: t('Pins with too few copies: {0}', list(names)) }]
}

/** A node that is out of step reports what it measures, so this is a note and not a fault. */
function outOfStep({ sync }: OverviewData, firing: Alert[]): Note[] {
  const isTold = firing.some(({ id }) => id === `stalled/${sync?.signal}`)
  const rows =
    sync?.nodes.filter(({ state, reason }) => state === 'out-of-step' || (reason === 'stalled' && !isTold)) ?? []
  const others = rows.slice(MAX_EXPLAINED).map(({ name }) => name)
  return [
    ...rows.slice(0, MAX_EXPLAINED).map((row) => t('The node {0} is {1}', row.name, describeRow(row, LANGUAGE))),
    ...(others.length === 0 ? [] : [t('Also not in step: {0}', someOf(others))]),
  ].map((text) => ({ tone: 'quiet', text }))
}

function beliefOf({ believed, recovery }: OverviewData): Note[] {
  if (recovery !== undefined) {
    const text = t(
      'The chain halted after epoch {0}, and its operators recovered it at epoch {1}.',
      count(recovery.after),
      count(recovery.height),
    )
    const from =
      believed &&
      t(
        'Epochs are verified from {0} on, a checkpoint received from the node on {1}',
        count(believed.height),
        date(believed.at),
      )
    return [{ tone: 'quiet', text: from === null ? text : `${text} ${from}` }]
  }
  if (believed === null) return []
  const text = t(
    'The genesis is too old to start from. Epochs are verified from {0} on, a checkpoint received from the node on {1}',
    count(believed.height),
    date(believed.at),
  )
  return [{ tone: 'quiet', text }]
}
