import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { counted, printable, someOf } from '../../../base/cli/text.ts'
import { narrowTable } from '../../../base/cli/narrow.ts'
import type { PeerRow } from '../schemas.ts'

/** A longer list of peers is summed by cell. */
export const MAX_LISTED_PEERS = 200

interface PageWanted {
  cell?: string
  after?: string
  limit?: number
}

interface Page<Row> {
  peers: Row[]
  total?: number
  next?: string
}

/** Returns all peers if nothing is specified, and otherwise one page in the order of their peer ids. */
export function pageOfPeers<Row extends Pick<PeerRow, 'peerId' | 'cell'>>(all: Row[], wanted: PageWanted): Page<Row> {
  const { cell, after, limit = MAX_LISTED_PEERS } = wanted
  if ((cell ?? after ?? wanted.limit) === undefined) return { peers: all }
  const matching = all.filter((peer) => cell === undefined || peer.cell === cell)
  const rest = matching.filter(({ peerId }) => peerId > (after ?? '')).sort((a, b) => (a.peerId < b.peerId ? -1 : 1))
  const peers = rest.slice(0, limit)
  return { peers, total: matching.length, ...(rest.length > limit && { next: peers.at(-1)!.peerId }) }
}

/** Returns the peers that a person should see first, and the number of peers in each cell. */
export function overviewOfPeers<Row extends Pick<PeerRow, 'name' | 'cell' | 'role' | 'connected' | 'score'>>(
  all: readonly Row[],
  { search = '', limit }: { search?: string; limit: number },
): { peers: Row[]; total: number; cells: { cell: string; peers: number }[] } {
  const matching = all.filter(({ name, cell }) => `${name} ${cell}`.includes(search))
  // Light nodes come and go, so only the absence of another node is notable.
  const rank = ({ role, connected, score }: Row): number =>
    score < 0 ? 0 : role === 'light' ? 4 - Number(connected) : 1 + Number(connected)
  matching.sort((a, b) => rank(a) - rank(b) || (a.name < b.name ? -1 : 1))
  // Every cell gets one place first, so that the page can draw all cells.
  const firsts = [...Map.groupBy(matching, ({ cell }) => cell).values()].map(([first]) => first!)
  const peers = [...new Set([...firsts, ...matching])].slice(0, limit)
  const cells = [...Map.groupBy(all, ({ cell }) => cell ?? '')].map(([cell, own]) => ({ cell, peers: own.length }))
  return { peers, total: matching.length, cells }
}

/** @throws {CodedError} E_INVALID_INPUT if a cell is named that is neither this node's nor that of a peer */
export function requireKnownCell(peers: Pick<PeerRow, 'cell'>[], own: string, cell: string | undefined): void {
  if (cell === undefined || cell === own || peers.some((peer) => peer.cell === cell)) return
  throw new CodedError('E_INVALID_INPUT', `this node knows no member of the cell ${cell}`, {
    hint: `${kairos('peers')} shows the cells`,
  })
}

/** Sums many peers by cell, and names those that stand out. */
export function peerSumsText(peers: readonly PeerRow[], width: number | undefined): string {
  const cells = [...Map.groupBy(peers, ({ cell }) => cell ?? '-')].sort(([a], [b]) => (a < b ? -1 : 1))
  const rows = cells.map(([cell, own]) => {
    const count = (holds: (peer: PeerRow) => boolean): string => String(own.filter(holds).length)
    return [cell, String(own.length), count(({ role }) => role === 'full'), count(({ connected }) => connected)]
  })
  const connected = peers.filter((peer) => peer.connected)
  const versions = [...Map.groupBy(connected, ({ version }) => version)].sort(([, a], [, b]) => b.length - a.length)
  const slowest = connected
    .filter(({ roundTripMs }) => roundTripMs !== null)
    .sort((a, b) => b.roundTripMs! - a.roundTripMs!)
    .slice(0, 3)
  const penalised = peers.filter(({ score }) => score < 0).sort((a, b) => a.score - b.score)
  // Only a node that was connected before is missed: in a large mesh, most are never dialled.
  const absent = peers.filter(({ role, connected, lastSeen }) => role === 'full' && !connected && lastSeen)
  const others = versions.slice(1).flatMap(([, some]) => some)
  return [
    narrowTable(['CELL', 'KNOWN', 'FULL', 'CONNECTED'], rows, width, { ids: [], drop: [] }).trimEnd(),
    ...outliers('absent full nodes', absent, ({ lastSeen }) => `last seen ${lastSeen}`),
    ...outliers('negative score', penalised, ({ score }) => score.toFixed(1)),
    ...outliers('another version than most', others, ({ version }) => version ?? 'unknown'),
    ...outliers('slowest', slowest, ({ roundTripMs }) => `${roundTripMs!.toFixed(1)} ms`),
    `${counted(peers.length, 'peer')} in ${counted(cells.length, 'cell')}`,
  ].join('\n')
}

function outliers(title: string, peers: readonly PeerRow[], detail: (peer: PeerRow) => string): string[] {
  if (peers.length === 0) return []
  return [printable(`${title}: ${someOf(peers.map((peer) => `${peer.name} (${detail(peer)})`))}`)]
}
