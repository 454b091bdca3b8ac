import { allocate, defaultReplication, domainsOf, replicationOf, type Replication } from './allocation.ts'
import type { Draft } from './draft.ts'
import { hasNoRoom, skipsFullMembers } from './full-members.ts'
import { EVERYWHERE } from './pin-fields.ts'
import { pinRecord, type PinRecord } from './pin-records.ts'
import { isQuarantined } from './quarantine.ts'
import { counterRecord, KEY, memberRecord, type Result } from './records.ts'
import { currentSeats, type Seat } from './seats.ts'

type Refusal = Extract<Result, { ok: false }>

/** Collects one command's changes to the pinset, and writes them only if the whole command is valid. */
export class PinDraft {
  readonly #draft: Draft
  readonly #standing: readonly Seat[]
  /** The members that may get copies, ascending by seat, with their pin counts as changed by this command. */
  readonly #able: { -readonly [Key in keyof Seat]: Seat[Key] }[]
  readonly #usual: Replication
  /** The seats in quarantine. There are none unless all members know the commands of version 5. */
  readonly #quarantined: readonly number[]
  /** The seats without room. There are none before a command of version 9. */
  readonly #full: readonly number[]
  readonly #pending = new Map<string, PinRecord | undefined>()
  /** The change in each seat's number of pins. */
  readonly #changes = new Map<number, number>()
  readonly #owners = new Map<string, number | string>()
  #count = 0

  constructor(draft: Draft) {
    this.#draft = draft
    this.#standing = currentSeats(draft.tree)
    this.#able = this.#standing.filter(({ draining }) => !draining).map((seat) => ({ ...seat }))
    this.#usual = defaultReplication(this.#able)
    this.#quarantined = this.#able
      .filter(({ peerId }) => isQuarantined(draft.tree, peerId, draft.time))
      .map(({ seat }) => seat)
    const full = skipsFullMembers(draft.tree) ? this.#able.filter(({ peerId }) => hasNoRoom(draft.tree, peerId)) : []
    this.#full = full.map(({ seat }) => seat)
  }

  get(cid: string): PinRecord | undefined {
    return this.#pending.has(cid) ? this.#pending.get(cid) : this.#draft.get(KEY.pin(cid), pinRecord)
  }

  currentSeat(peerId: string): Seat | undefined {
    return this.#standing.find((seat) => seat.peerId === peerId)
  }

  isCurrentSeat(seat: number): boolean {
    return this.#standing.some((one) => one.seat === seat)
  }

  /** Returns the peer's seat if it has one, because that is shorter than a peer id. */
  ownerOf(peerId: string): number | string {
    const known = this.#owners.get(peerId) ?? this.#draft.get(KEY.member(peerId), memberRecord)?.seat ?? peerId
    this.#owners.set(peerId, known)
    return known
  }

  /**
   * Assigns a pin to its holders. A member that is being drained also keeps its copy, until repair has seen that the
   * others have it. A member in quarantine or without room gets a new copy only if it is preferred or
   * the minimum needs it.
   */
  allot(cid: string, pin: Omit<PinRecord, 'revision'>, preferred: readonly number[]): Refusal | undefined {
    const { min, max } = replicationOf(pin, this.#usual)
    const wanted = { cid, min, max, preferred, kept: pin.seats }
    const without = (avoided: readonly number[]): number[] | undefined =>
      allocate(
        this.#able.filter(
          ({ seat }) => !avoided.includes(seat) || pin.seats.includes(seat) || preferred.includes(seat),
        ),
        wanted,
      )
    const seats = without([...this.#quarantined, ...this.#full]) ?? without(this.#full) ?? without([])
    if (seats === undefined)
      return { ok: false, code: 'E_PIN_SHORT', wants: Math.max(1, min), has: domainsOf(this.#able) }
    const leaving = pin.seats.filter((seat) => this.#standing.some((one) => one.seat === seat && one.draining))
    this.put(cid, { ...pin, seats: [...seats, ...leaving].sort((a, b) => a - b) })
    return undefined
  }

  /** Copies that are being moved away do not count, and one on a member that sleeps must not keep another one out. */
  isOverMax(pin: PinRecord, seats: readonly number[]): boolean {
    const { max } = replicationOf(pin, this.#usual)
    return max !== EVERYWHERE && this.#able.filter(({ seat, sleeps }) => !sleeps && seats.includes(seat)).length > max
  }

  /** A pin that does not change keeps its revision. */
  put(cid: string, pin: Omit<PinRecord, 'revision'>): void {
    const before = this.get(cid)
    if (before !== undefined && isSame(before, { ...pin, revision: before.revision })) return
    this.#note(cid, before, { ...pin, revision: this.#draft.index })
  }

  remove(cid: string): void {
    this.#note(cid, this.get(cid), undefined)
  }

  #note(cid: string, before: PinRecord | undefined, after: PinRecord | undefined): void {
    for (const seat of before?.seats ?? []) this.#add(seat, -1)
    for (const seat of after?.seats ?? []) this.#add(seat, 1)
    this.#count += Number(after !== undefined) - Number(before !== undefined)
    this.#pending.set(cid, after)
  }

  #add(seat: number, by: number): void {
    this.#changes.set(seat, (this.#changes.get(seat) ?? 0) + by)
    const place = this.#able.find((one) => one.seat === seat)
    if (place !== undefined) place.pins += by
  }

  settle(): Result {
    for (const [cid, pin] of this.#pending) {
      if (pin === undefined) this.#draft.delete(KEY.pin(cid))
      else this.#draft.set(KEY.pin(cid), pinRecord, pin)
    }
    for (const [seat, by] of this.#changes) count(this.#draft, KEY.seatPins(seat), by)
    count(this.#draft, KEY.pinCount, this.#count)
    return { ok: true }
  }
}

function isSame(one: PinRecord, other: PinRecord): boolean {
  return Buffer.compare(pinRecord.encode(one), pinRecord.encode(other)) === 0
}

/** A count of 0 has no record, so that the same pins always give the same state. */
function count(draft: Draft, key: string, by: number): void {
  if (by === 0) return
  const value = (draft.get(key, counterRecord) ?? 0) + by
  if (value === 0) draft.delete(key)
  else draft.set(key, counterRecord, value)
}
