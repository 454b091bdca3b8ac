import { Draft } from './draft.ts'
import { PinDraft } from './pin-draft.ts'
import { pinRecord } from './pin-records.ts'
import { labelsOf, memberOf } from './readers.ts'
import { KEY, memberRecord, textRecord } from './records.ts'
import { takeSeat } from './seats.ts'
import { stateOf } from './state.ts'
import { entries, type Tree } from './tree.ts'

/** The roster, certificates, tickets and the names of nodes mean nothing in another mesh. */
const OF_THE_MESH = ['cert/', 'ticket/', 'ticket-end/', 'name/', 'named/', KEY.roster(''), KEY.rosterProgress]
const PINS_AT_ONCE = 2048

/**
 * Prepares the state of a backup for the generation that `peerId` starts from it. Call `takeOverPins` next.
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
  if (memberOf(tree, peerId) === undefined) reserveSeat(draft, peerId)
  return draft.tree
}

/** Prepares a state for the generation in which a member has another key. Its seat, and so its pins, and its labels move. */
export function exchangeKey(before: Tree, old: string, peerId: string, edit: (draft: Draft) => void): Tree {
  return takeOver(before, { peerId: old, isNewMesh: false }, (draft) => {
    reserveSeat(draft, peerId)
    const [former, next] = [old, peerId].map((one) => draft.get(KEY.member(one), memberRecord))
    const swaps =
      former && next
        ? ([
            [old, former, next.seat],
            [peerId, next, former.seat],
          ] as const)
        : []
    for (const [holder, member, seat] of swaps) {
      draft.set(KEY.member(holder), memberRecord, { ...member, seat })
      draft.set(KEY.seat(seat), textRecord, holder)
    }
    for (const { key, value } of labelsOf(before, old)) draft.set(KEY.label(peerId, key), textRecord, value)
    edit(draft)
  })
}

/**
 * Allocates every pin to a member. Until repair had moved a pin, garbage collection would not spare its restored blocks.
 * Yields the tree after each slice of pins, so that the caller can move the changed nodes out of memory.
 */
export function* takeOverPins(start: Tree, peerId: string): Generator<Tree> {
  const { index, time } = stateOf(start).applied
  const { seat } = memberOf(start, peerId)!
  const prefix = KEY.pin('')
  for (let [tree, from] = [start, prefix]; ;) {
    const slice = entries(tree, { prefix, from }).take(PINS_AT_ONCE).toArray()
    if (slice.length === 0) return
    const draft = new Draft(tree, index, time)
    const pinDraft = new PinDraft(draft)
    for (const [key, bytes] of slice) {
      const pin = pinRecord.decode(bytes)
      if (pin.seats.length !== 1 || pin.seats[0] !== seat)
        pinDraft.put(key.slice(prefix.length), { ...pin, seats: [seat] })
    }
    pinDraft.settle()
    from = `${slice.at(-1)![0]}\0`
    yield (tree = draft.tree)
  }
}

/** A removed member keeps its seat, and the new generation makes it the voter. Its raft id is one that nobody has. */
function reserveSeat(draft: Draft, peerId: string): void {
  const seat = takeSeat(draft, peerId)
  const member = { id: Number.MAX_SAFE_INTEGER, seat, incarnation: new Uint8Array(16), since: draft.time }
  draft.set(KEY.member(peerId), memberRecord, { ...member, status: 'removed' })
}
