import type { Command } from 'commander'
import { removePeer, removalText } from '../cell/index.ts'
import { createClient } from '../../base/cli/client.ts'
import type { Io } from '../../base/cli/io.ts'
import { formatAddress, formatSeen } from './peers/peer-text.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { routeFlags, routeVerb } from '../../base/cli/route-verb.ts'
import { narrowTable } from '../../base/cli/narrow.ts'
import { humanDuration, humanSize, printable } from '../../base/cli/text.ts'
import { EXIT } from '../../base/host/error-kinds.ts'
import { MAX_LISTED_PEERS, peerSumsText } from './peers/peer-pages.ts'
import { connectPeer, listPeers, pingPeer } from './routes.ts'
import type { PeerRow, PingRow } from './schemas.ts'

const PEER = '12D3KooWBmAwcd4PJNJvfV89HwE48nwkRmAgo8Vy3uQEyNNHBox2'

export const register: Register = (program, io) => {
  const peers = program.command('peer').description('list and manage connections to members of the mesh')
  examples(peers, 'kairos peers', 'kairos peers --cell alpha --limit 50', 'kairos peer ls --json')
  routeVerb(peers, io, listPeers, {
    name: 'ls',
    isDefault: true,
    description: `list them; more than ${MAX_LISTED_PEERS} are summed by cell`,
    examples: ['kairos peer ls', 'kairos peer ls --cell alpha --limit 50'],
    isTable: true,
    flags: { cell: { value: 'name' }, after: { value: 'cursor' } },
    text({ peers, total, next }, width) {
      if (total === undefined && peers.length > MAX_LISTED_PEERS) return peerSumsText(peers, width)
      const more = next === undefined ? '' : `\n${peers.length} of ${total}; more: --after ${printable(next)}`
      return `${peersText(io, peers, width).trimEnd()}${more}`
    },
    cut({ peers, total, next }) {
      // The text says this too, so a person at a terminal has read it already.
      if (io.flags.json || (io.stdout.isTTY && io.stderr.isTTY)) return undefined
      if (next !== undefined) return `there are more: --after ${next}`
      const isSummed = total === undefined && peers.length > MAX_LISTED_PEERS
      return isSummed ? `${peers.length} peers are summed by cell: --limit N or --json lists them` : undefined
    },
  })
  registerPing(peers, io)
  routeVerb(peers, io, connectPeer, {
    name: 'connect',
    arguments: ['address'],
    description: 'connect to a member by its multiaddr, peer id or name',
    examples: ['kairos peer connect /ip4/127.0.0.1/tcp/18790'],
    text: (peer, width) => peersText(io, [peer], width),
  })
  routeVerb(peers, io, removePeer, {
    name: 'rm',
    arguments: ['peer'],
    description: 'permanently revoke the certificate of a node (peer id or name), so that it can no longer connect',
    examples: [`kairos peer rm ${PEER} --reason "disk stolen"`],
    text: removalText,
  })
}

function registerPing(peers: Command, io: Io): void {
  const command = peers
    .command('ping')
    .description('measure the round-trip time to a member (peer id or name); exit code 2 if it never answers')
  const paramsOf = routeFlags(command, pingPeer, { arguments: ['peer'], flags: { count: { short: '-n' } } })
  command.action(async (...given: unknown[]) => {
    let answered = 0
    const params = paramsOf(given)
    for await (const row of createClient(io).rows(pingPeer, params)) {
      if (row.roundTripMs !== null) answered++
      await io.row(row, (width) => pingText(row, width === undefined ? row.peerId : params.peer))
    }
    if (answered === 0) io.exitCode = EXIT.unreachable
  })
  examples(command, `kairos peer ping ${PEER} -n 2`)
}

const HEADER = [
  'PEER',
  'NAME',
  'ROLE',
  'CELL',
  'VERSION',
  'LINK',
  'RTT ms',
  'SCORE',
  'REPORT',
  'KIND',
  'REACH',
  'IN',
  'OUT',
  'SEEN',
  'ADDRESS',
]

const NARROW = { ids: ['PEER'], drop: ['VERSION', 'SCORE', 'REPORT', 'PEER', 'REACH', 'RTT ms', 'KIND', 'IN', 'OUT'] }

function peersText({ stdout }: Io, peers: PeerRow[], width: number | undefined): string {
  const limits = peers.flatMap(({ name, allow }) =>
    allow ? printable(`${name} is limited to ${allow.join(' ')}`) : [],
  )
  // Programs take the rest of a line for SEEN, which has spaces, so only a terminal gets the address after it.
  const shown = (cells: string[]): string[] => (stdout.isTTY ? cells : cells.slice(0, -1))
  return [narrowTable(shown(HEADER), peers.map(columns).map(shown), width, NARROW), ...limits].join('\n')
}

function columns(peer: PeerRow): string[] {
  const link = peer.connected ? `${peer.direction ?? ''}${peer.relayed ? ', relayed' : ''}` : 'not connected'
  return [
    peer.peerId,
    peer.name === peer.peerId ? '-' : peer.name,
    peer.role ?? '-',
    peer.cell ?? '-',
    peer.version ?? '-',
    link,
    peer.roundTripMs?.toFixed(1) ?? '-',
    peer.score.toFixed(1),
    peer.reportAgeSeconds === null ? '-' : `${humanDuration(peer.reportAgeSeconds)} ago`,
    // A node of an older release reports neither the link nor the reachability.
    peer.link ?? '-',
    peer.connected ? (peer.reachability ?? 'unknown') : '-',
    ...[peer.receivedBytes, peer.sentBytes].map((bytes) => (bytes === undefined ? '-' : humanSize(bytes))),
    formatSeen(peer),
    formatAddress(peer),
  ]
}

/** @param peer - as a person has named it; a pipe gets the peer id */
function pingText({ sequence, roundTripMs, error }: PingRow, peer: string): string {
  const result =
    roundTripMs === null ? `no answer: ${printable(error?.message ?? 'unknown')}` : `${roundTripMs.toFixed(2)} ms`
  return `${printable(peer)} ${sequence}: ${result}`
}
