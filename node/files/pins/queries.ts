import { READERS, type PeerValue, type QueryDeclaration } from '../../base/host/query-topic.ts'

export const PIN_STATUSES = [
  'pinned',
  'pinning',
  'pin_queued',
  'pin_error',
  'unpinning',
  'unpin_queued',
  'unpin_error',
  'unpinned',
  'unexpectedly_unpinned',
  'remote',
  'cluster_error',
] as const

/** A node reports only its own copy. */
const copy = (pin: PeerValue): PeerValue => pin.at('copies', '0')

export const QUERIES: Record<string, QueryDeclaration> = {
  pins: {
    openTo: READERS,
    need: ['pin.read'],
    params: ['cid', 'limit', 'after'],
    cursor: 'next',
    shownAs: {
      NAME: (pin) =>
        pin.at('name').value() === '' && pin.at('fileName').value() ? pin.at('fileName').text() : undefined,
    },
    columns: [
      ['CID', 60, (pin) => pin.at('cid').text()],
      ['NAME', 20, 'name'],
      ['STATUS', 22, (pin) => copy(pin).at('status').text(), PIN_STATUSES],
      ['SINCE', 25, (pin) => copy(pin).at('since').text(), 'time'],
      ['PROVEN', 25, (pin) => copy(pin).at('proven').text(), 'time'],
      ['WHY', 0, (pin) => copy(pin).at('reason', 'message').text()],
    ],
  },
}
