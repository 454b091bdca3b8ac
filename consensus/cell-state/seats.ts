import type { Place } from './allocation.ts'
import type { Draft } from './draft.ts'
import { spaceRecord } from './pin-records.ts'
import { counterRecord, KEY, memberRecord, readRecord, textRecord } from './records.ts'
import { sleeps } from './sleepers.ts'
import { entries, type Tree } from './tree.ts'

/** A current member, voter or joining, as allocation sees it. */
export interface Seat extends Place {
  readonly peerId: string
  readonly draining: boolean
}

/**
 * A seat is permanent. Pins name a member by its seat even after its removal, and it gets the same seat if it returns.
 */
export function takeSeat(draft: Draft, peerId: string): number {
  const seat = draft.get(KEY.nextSeat, counterRecord) ?? 0
  draft.set(KEY.nextSeat, counterRecord, seat + 1)
  draft.set(KEY.seat(seat), textRecord, peerId)
  return seat
}

/** @returns ascending by seat */
export function currentSeats(tree: Tree): Seat[] {
  const seats = [...entries(tree, { prefix: 'raft/' })].map(([, peerId]) => seatOf(tree, textRecord.decode(peerId)))
  return seats.sort((a, b) => a.seat - b.seat)
}

function seatOf(tree: Tree, peerId: string): Seat {
  const { seat, draining } = readRecord(tree, KEY.member(peerId), memberRecord)!
  const [freeBytes] = readRecord(tree, KEY.seatSpace(seat), spaceRecord) ?? []
  return {
    seat,
    peerId,
    draining: draining === true,
    ...(sleeps(tree, peerId) && { sleeps: true }),
    // A member without this label is assumed to share no disk or host with another.
    domain: readRecord(tree, KEY.label(peerId, 'domain'), textRecord) ?? `/${peerId}`,
    region: readRecord(tree, KEY.label(peerId, 'region'), textRecord) ?? '',
    space: freeBytes?.toString(2).length ?? 0,
    pins: readRecord(tree, KEY.seatPins(seat), counterRecord) ?? 0,
  }
}
