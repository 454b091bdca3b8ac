// What `kairos status` shows: a verdict, and one table of the nodes.
import { kairos } from '../../../protocols/shared/advice.ts'
import { codeOf } from '../../../protocols/shared/errors.ts'
import type { Client } from '../../base/cli/client.ts'
import { forThisNode, type Io } from '../../base/cli/io.ts'
import { clipped, narrowTable } from '../../base/cli/narrow.ts'
import { counted, folded, printable } from '../../base/cli/text.ts'
import type { DocumentOf, GivenParams, Route } from '../../base/http/route.ts'
import type { listMembers } from '../../mesh/cell/index.ts'
import { formatAddress, formatSeen, type showPeerOverview } from '../../mesh/network/index.ts'
import { formatT, type showOverview, type SyncOverview } from '../../sensing/coherence/index.ts'
import { describeWaiting, HEALTH_WORDS, type Health } from './health.ts'
import type { showHealth } from './routes.ts'
import type { StatusDocument } from './schemas.ts'
import { describeMeshSync } from './sync-text.ts'

const MAX_PEERS = 15
const MAX_PROBLEMS = 3
const ROLES = { full: 'a full node', light: 'a light node', witness: 'a witness', relay: 'a relay' } as const
const ROLE_ORDER = Object.keys(ROLES)

/** A part is undefined if the role or the token of the node does not give it. */
export interface MeshView {
  health: Health | undefined
  peers: DocumentOf<typeof showPeerOverview> | undefined
  sync: SyncOverview | undefined
  members: DocumentOf<typeof listMembers>['members'] | undefined
  /** The node was asked with `--peer`. */
  isElsewhere?: boolean
}

export async function loadMeshView(client: Client, role: string): Promise<MeshView> {
  // Scripts poll `kairos status`, and loading the schemas of these routes would double its time.
  const ifKnown = <R extends Route>(path: string, params?: GivenParams<R>): Promise<DocumentOf<R> | undefined> =>
    client.ask<R>({ method: 'GET', path: `/api/v1/${path}`, accepts: [] }, params).catch((error: unknown) => {
      if (!/^E_(FORBIDDEN|NOT_IN_ROLE|NO_QUORUM|CELL_\w+)$/.test(codeOf(error))) throw error
      return undefined
    })
  const [health, peers, sync, listed] = await Promise.all([
    ifKnown<typeof showHealth>('health'),
    ifKnown<typeof showPeerOverview>('peers/overview', { limit: MAX_PEERS }),
    ifKnown<typeof showOverview>('coherence/overview'),
    // A light node would have to ask its cell, which may be away.
    role !== 'full' ? undefined : ifKnown<typeof listMembers>('members', { stale: true }),
  ])
  return { health, peers, sync, members: listed?.members }
}

/** @param io - its `--path` goes into the commands before the lines are folded, which may part their words */
export function formatShortStatus(
  status: StatusDocument,
  view: MeshView,
  width = Infinity,
  io: Pick<Io, 'flags' | 'env'> = { flags: { progress: false }, env: {} },
): string {
  const actions = (status.waiting ?? []).flatMap((one) => one.actions ?? [])
  const labelled = (label: string, text: string): string[] =>
    folded(printable(forThisNode(io, { text, actions })), Math.max(20, width - 10)).map(
      (line, at) => `${(at === 0 ? label : '').padEnd(10)}${line}`,
    )
  const below = [
    ...(status.overview === undefined ? [] : labelled('T_global', describeMeshSync(status.overview))),
    ...(status.pins === null || status.role === 'witness' ? [] : labelled('Pins', describePins(status.pins))),
    ...(status.waiting ?? []).flatMap((one) => labelled(...describeWaiting(one))),
    ...(status.lines ?? []).flatMap(({ label, text }) => (label === 'new' ? labelled('New', text) : [])),
    ...status.warnings.filter((text) => !status.caveats?.includes(text)).flatMap((text) => labelled('Note', text)),
  ]
  const verdict = formatVerdict(status, view.health, width).map((line) => forThisNode(io, line))
  return [...verdict, '', formatNodes(status, view, width), ...below].join('\n')
}

function formatVerdict(status: StatusDocument, health: Health | undefined, width: number): string[] {
  const who = printable(`${status.name}, ${ROLES[status.role]} of the cell ${status.cell}`)
  const indented = (text: string): string => clipped(`  ${printable(text)}`, width)
  if (health === undefined)
    return status.ready
      ? [`${who}: ready; its health cannot be checked from here`]
      : [`${who}: not ready`, ...status.reasons.slice(0, MAX_PROBLEMS).map(indented)]
  const { state, problems } = health
  const shown = problems.slice(0, MAX_PROBLEMS).map(({ check, message }) => `${check}: ${message}`)
  const more = problems.length > shown.length ? `lists ${problems.length - shown.length} more, and ` : ''
  const next = state === 'good' ? [] : [`${kairos('doctor')} ${more}says what to do.`]
  const isNew = state === 'good' && status.waiting?.some(({ check }) => check === 'admission')
  return [`${who}: ${isNew ? 'waiting to be admitted' : HEALTH_WORDS[state]}`, ...[...shown, ...next].map(indented)]
}

function formatNodes(status: StatusDocument, { peers, sync, members, isElsewhere }: MeshView, width: number): string {
  const others = (peers?.peers ?? []).filter(({ role, peerId }) => role !== null && peerId !== status.peerId)
  others.sort((a, b) => ROLE_ORDER.indexOf(a.role!) - ROLE_ORDER.indexOf(b.role!) || a.name.localeCompare(b.name))
  const nodes = [
    { ...status, address: isElsewhere ? 'the asked node' : 'this machine', seen: '' },
    ...others.map((peer) => ({ ...peer, name: nameOf(peer), address: formatAddress(peer), seen: formatSeen(peer) })),
  ]
  const columns: [title: string, isShown: boolean, text: (node: (typeof nodes)[number]) => string][] = [
    ['NODE', true, ({ name }) => name],
    ['ROLE', true, ({ role }) => role!],
    ['CELL', others.some(({ cell }) => cell !== status.cell), ({ cell }) => cell ?? '-'],
    ['ADDRESS', true, ({ address }) => address],
    ['T_SYNC', sync !== undefined, ({ peerId }) => formatT(sync!.nodes.find((row) => row.peerId === peerId)?.tSync)],
    ['PINS', members !== undefined, ({ peerId }) => `${members!.find((one) => one.peerId === peerId)?.copies ?? '-'}`],
    ['SEEN', others.length > 0, ({ seen }) => seen],
  ]
  const shown = columns.filter(([, isShown]) => isShown)
  const rows = nodes.map((node) => shown.map(([, , text]) => text(node)))
  const titles = shown.map(([title]) => title)
  const text = narrowTable(titles, rows, width, { ids: ['NODE'], drop: ['PINS', 'CELL', 'SEEN'], isContinued: false })
  // `-l` gives the long status, and not a wider table.
  const table = text.split('\n').slice(0, rows.length + 1)
  return `${[...table, ...describeRest(peers)].join('\n')}\n`
}

/** The chain lists voters by their keys, and a node learns a name only when it meets the voter after its own start. */
function nameOf({ name, peerId }: { name: string; peerId: string }): string {
  return name === peerId ? `not met yet (…${peerId.slice(-6)})` : name
}

function describeRest(peers: MeshView['peers']): string[] {
  if (peers === undefined) return ['The other nodes cannot be listed from here.']
  const more = peers.total - peers.peers.length
  if (peers.isLarge) return [`and at least ${counted(more, 'more node')}; ${kairos('peers')} sums up those known here`]
  return more > 0 ? [`and ${counted(more, 'more node')}; ${kairos('peers')} lists them`] : []
}

function describePins({
  agreed,
  pinned,
  underWay,
  failed,
  isChecking,
  memory,
}: NonNullable<StatusDocument['pins']>): string {
  const open = [
    ...(underWay > 0 ? [`${underWay} on the way`] : []),
    ...(failed > 0 ? [`${failed} failed`] : []),
    ...(isChecking ? ['still being checked'] : []),
    ...(memory ? [`and ${memory} of memory`] : []),
  ]
  const here = [`${pinned} on this node`, ...open].join(', ')
  return agreed === null ? `${here}; ${kairos('pin ls')} lists those of the cell` : `${agreed} in the cell, ${here}`
}
