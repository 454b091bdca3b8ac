import { isDeepStrictEqual } from 'node:util'
import type { Command } from 'commander'
import { LIGHT_RIGHTS, limitText } from '../../base/host/member-limit.ts'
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
    description: `list the peers of this node; with more than ${MAX_LISTED_PEERS}, count them by cell`,
    examples: ['kairos peer ls', 'kairos peer ls --cell alpha --limit 50'],
    isTable: true,
    flags: { cell: { value: 'name' }, after: { value: 'cursor' } },
    text: ({ peers, total }, width) =>
      (total === undefined && peers.length > MAX_LISTED_PEERS ? peerSumsText : peersText)(peers, width),
    cut({ peers, total, next }) {
      if (io.flags.json) return undefined
      if (next !== undefined) return `${peers.length} of ${total}; more: --after ${next}`
      const isSummed = total === undefined && peers.length > MAX_LISTED_PEERS
      return isSummed ? 'the peers are summed by cell; --cell NAME, --limit N or --json lists them' : undefined
    },
  })
  registerPing(peers, io)
  routeVerb(peers, io, connectPeer, {
    description: 'connect to a member by its multiaddr, peer id or name',
    examples: ['kairos peer connect /ip4/127.0.0.1/tcp/18790'],
    text: (peer, width) => peersText([peer], width),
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
      await io.row(row, () => pingText(row, params.peer))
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

function peersText(peers: PeerRow[], width: number | undefined): string {
  const limits = peers.flatMap(({ name, allow }) =>
    allow && !isDeepStrictEqual(allow, LIGHT_RIGHTS) ? printable(`${name} is limited to ${limitText(allow)}`) : [],
  )
  return [narrowTable(HEADER, peers.map(columns), width, NARROW), ...limits].join('\n')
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
    peer.link ?? '-',
    peer.connected ? (peer.reachability ?? 'unknown') : '-',
    ...[peer.receivedBytes, peer.sentBytes].map((bytes) => (bytes === undefined ? '-' : humanSize(bytes))),
    formatSeen(peer),
    formatAddress(peer),
  ]
}

function pingText({ sequence, roundTripMs, error }: PingRow, peer: string): string {
  const result =
    roundTripMs === null ? `no answer: ${printable(error?.message ?? 'unknown')}` : `${roundTripMs.toFixed(2)} ms`
  return `${printable(peer)} ${sequence}: ${result}`
}
