import { Draft } from './draft.ts'
import { PinBook } from './pin-book.ts'
import { pinRecord } from './pin-records.ts'
import { memberOf } from './readers.ts'
import { KEY, memberRecord } from './records.ts'
import { takeSeat } from './seats.ts'
import { stateOf } from './state.ts'
import type { Tree } from './tree.ts'

/** Certificates, tickets and the names of nodes mean nothing in another mesh. */
const OF_THE_MESH = ['cert/', 'ticket/', 'ticket-end/', 'name/', 'named/']

/**
 * Prepares the state of a backup for the generation that `peerId` starts from it. Every pin is allocated to that node at
 * once: until repair had moved a pin, garbage collection would not spare its restored blocks.
 *
 * @param edit - makes further changes first
 */
export function takeOver(
  tree: Tree,
  { peerId, isNewMesh }: { peerId: string; isNewMesh: boolean },
  edit: (draft: Draft) => void,
): Tree {
  const { index, time } = stateOf(tree).applied
  const draft = new Draft(tree, index, time)
  edit(draft)
  for (const prefix of isNewMesh ? OF_THE_MESH : []) for (const [key] of draft.entries(prefix)) draft.delete(key)
  const seat = memberOf(tree, peerId)?.seat ?? reserveSeat(draft, peerId)
  const book = new PinBook(draft)
  for (const [key, bytes] of draft.entries(KEY.pin(''))) {
    const pin = pinRecord.decode(bytes)
    if (pin.seats.length !== 1 || pin.seats[0] !== seat)
      book.put(key.slice(KEY.pin('').length), { ...pin, seats: [seat] })
  }
  book.settle()
  return draft.tree
}

/** A removed member keeps its seat, and the new generation makes it the voter. Its raft id is one that nobody has. */
function reserveSeat(draft: Draft, peerId: string): number {
  const seat = takeSeat(draft, peerId)
  const member = { id: Number.MAX_SAFE_INTEGER, seat, incarnation: new Uint8Array(16), since: draft.time }
  draft.set(KEY.member(peerId), memberRecord, { ...member, status: 'removed' })
  return seat
}
