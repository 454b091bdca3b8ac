import type { PeerValue, QueryDeclaration } from '../../base/host/query-topic.ts'

/** A node reports only its own copy. */
const copy = (pin: PeerValue): PeerValue => pin.at('copies', '0')

export const QUERIES: Record<string, QueryDeclaration> = {
  pins: {
    need: ['pin.read'],
    params: ['cid', 'limit', 'after'],
    cursor: 'next',
    columns: [
      ['CID', 60, (pin) => pin.at('cid').text()],
      ['NAME', 20, 'name'],
      ['STATUS', 22, (pin) => copy(pin).at('status').text()],
      ['SINCE', 25, (pin) => copy(pin).at('since').text()],
      ['PROVEN', 25, (pin) => copy(pin).at('proven').text()],
      ['WHY', 0, (pin) => copy(pin).at('reason', 'message').text()],
    ],
  },
}
