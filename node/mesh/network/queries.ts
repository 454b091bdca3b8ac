import { EVERYBODY } from '../../base/host/member-limit.ts'
import { MEMBERS, type QueryDeclaration } from '../../base/host/query-topic.ts'

export const QUERIES: Record<string, QueryDeclaration> = {
  peers: {
    openTo: MEMBERS,
    need: ['status.read'],
    columns: [
      ['PEER', 53, 'peerId'],
      ['ITS NAME', 12, 'name'],
      ['ROLE', 8, (peer) => peer.at('role').text(), MEMBERS],
      ['CELL', 10, (peer) => peer.at('cell').text()],
      ['CONNECTED', 10, (peer) => peer.at('connected').flag('yes', 'no')],
    ],
    moreColumns: [
      ['VERSION', 9, 'version'],
      ['LINK', 8, 'link', ['direct', 'punched', 'relayed']],
      ['RTT', 8, 'roundTripMs', 'number'],
      ['SCORE', 7, 'score', 'number'],
      ['RECEIVED', 10, 'receivedBytes'],
      ['SENT', 10, 'sentBytes'],
      ['LAST SEEN', 25, 'lastSeen', 'time'],
    ],
  },
  'full-nodes': {
    openTo: MEMBERS,
    // A limited sensor must find its cell too.
    need: EVERYBODY,
    columns: [
      ['PEER', 53, 'peerId'],
      ['ITS NAME', 0, 'name'],
    ],
  },
}
