import type { QueryDeclaration } from '../../base/host/query-topic.ts'

export const QUERIES: Record<string, QueryDeclaration> = {
  peers: {
    need: ['status.read'],
    columns: [
      ['PEER', 53, (peer) => peer.at('peerId').text()],
      ['ITS NAME', 12, (peer) => peer.at('name').text()],
      ['ROLE', 8, (peer) => peer.at('role').text()],
      ['CELL', 10, (peer) => peer.at('cell').text()],
      ['CONNECTED', 10, (peer) => peer.at('connected').flag('yes', 'no')],
    ],
  },
}
