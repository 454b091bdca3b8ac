import { z } from 'zod'
import { defineCommand } from './command-table.ts'
import type { Draft } from './draft.ts'
import { peerIdSchema, whole } from './fields.ts'
import { MAX_EXPIRED_AT_ONCE, MAX_MEMBERS, MAX_PINS_AT_ONCE } from './limits.ts'
import { PinBook } from './pin-book.ts'
import { EVERYWHERE, pinCidSchema, pinSpecSchema, type PinSpec } from './pin-fields.ts'
import type { PinRecord } from './pin-records.ts'
import type { Result } from './records.ts'

type Refusal = Extract<Result, { ok: false }>
type Asked = Pick<PinRecord, 'min' | 'max'>

const somePeers = z.array(peerIdSchema).max(MAX_MEMBERS)
/** How many pins there are, and how many each member holds. */
const COUNTERS = 1 + MAX_MEMBERS

/** All or nothing. */
const pinSet = defineCommand({
  type: 'pin-set',
  since: 1,
  schema: { pins: z.array(pinSpecSchema).min(1).max(MAX_PINS_AT_ONCE) },
  grows: MAX_PINS_AT_ONCE + COUNTERS,
  apply(draft, { pins }) {
    const book = new PinBook(draft)
    for (const [at, spec] of pins.entries()) {
      const refused = setPin(draft.time, book, spec)
      if (refused !== undefined) return { ...refused, at }
    }
    return book.settle()
  },
})

/** If the pin exists, it keeps `created`, its owner, and the holders that can still hold it. */
function setPin(time: number, book: PinBook, spec: PinSpec): Refusal | undefined {
  const before = book.get(spec.cid)
  const preferred = (spec.allocations ?? []).flatMap((peerId) => book.currentSeat(peerId)?.seat ?? [])
  const pin = {
    created: before?.created ?? Math.min(spec.created ?? time, time),
    owner: before?.owner ?? book.ownerOf(spec.owner),
    seats: before?.seats ?? [],
    name: spec.name ?? before?.name ?? '',
    mode: spec.mode ?? before?.mode ?? 'recursive',
    ...askedOf(spec, before),
    expires: spec.expires === undefined ? before?.expires : (spec.expires ?? undefined),
    metadata: spec.metadata ?? before?.metadata ?? {},
    origins: spec.origins ?? before?.origins ?? [],
    priority: spec.priority ?? before?.priority ?? 0,
  }
  return book.allot(spec.cid, pin, preferred)
}

/** Where a new bound contradicts an earlier one, the new one wins and the other becomes the default. */
export function askedOf(spec: Asked, before: Asked | undefined): Asked {
  const { min = before?.min, max = before?.max } = spec
  if (min === undefined || max === undefined || max === EVERYWHERE || (min !== EVERYWHERE && min <= max))
    return { min, max }
  return spec.min === undefined ? { min: undefined, max } : { min, max: undefined }
}

const pinUnset = defineCommand({
  type: 'pin-unset',
  since: 1,
  schema: { cid: pinCidSchema },
  grows: 0,
  apply(draft, { cid }) {
    const book = new PinBook(draft)
    if (book.get(cid) === undefined) return { ok: false, code: 'E_PIN_UNKNOWN' }
    book.remove(cid)
    return book.settle()
  },
})

/**
 * Pins `to` with the options of `from`, and unpins that unless `keep`. The holders of `from` are preferred, because
 * they have most of the blocks.
 */
const pinReplace = defineCommand({
  type: 'pin-replace',
  since: 1,
  schema: { from: pinCidSchema, to: pinCidSchema, keep: z.boolean(), owner: peerIdSchema },
  grows: 1 + COUNTERS,
  apply(draft, { from, to, keep, owner }) {
    const book = new PinBook(draft)
    const source = book.get(from)
    if (source === undefined) return { ok: false, code: 'E_PIN_UNKNOWN' }
    if (from === to) return { ok: true }
    const target = book.get(to)
    if (!keep) book.remove(from)
    const known = { created: target?.created ?? draft.time, owner: target?.owner ?? book.ownerOf(owner) }
    const refused = book.allot(to, { ...source, ...known, seats: target?.seats ?? [] }, source.seats)
    return refused ?? book.settle()
  },
})

/**
 * Gives copies to some members and takes them from others: planned for one revision of the pin, and refused for any
 * other. Copies of members that were removed go with every move.
 */
const pinMove = defineCommand({
  type: 'pin-move',
  since: 1,
  schema: { cid: pinCidSchema, revision: whole, add: somePeers, drop: somePeers },
  grows: 0,
  apply(draft, { cid, revision, add, drop }) {
    const book = new PinBook(draft)
    const pin = book.get(cid)
    if (pin === undefined) return { ok: false, code: 'E_PIN_UNKNOWN' }
    if (pin.revision !== revision) return { ok: false, code: 'E_PIN_CHANGED' }
    const added = add.map((peerId) => book.currentSeat(peerId))
    if (added.includes(undefined)) return { ok: false, code: 'E_MEMBER_UNKNOWN' }
    if (added.some((seat) => seat?.draining)) return { ok: false, code: 'E_MEMBER_DRAINING' }
    const dropped = drop.map((peerId) => book.ownerOf(peerId))
    const left = pin.seats.filter((seat) => book.isCurrentSeat(seat) && !dropped.includes(seat))
    const seats = [...new Set([...left, ...added.map((seat) => seat!.seat)])].sort((a, b) => a - b)
    if (seats.length === 0) return { ok: false, code: 'E_PIN_LAST' }
    if (add.length > 0 && book.isOverMax(pin, seats)) return { ok: false, code: 'E_PIN_MAX' }
    book.put(cid, { ...pin, seats })
    return book.settle()
  },
})

/** Removes the given pins that have expired by the state's time, which may differ from the proposer's. */
const pinsExpire = defineCommand({
  type: 'pins-expire',
  since: 1,
  schema: { cids: z.array(pinCidSchema).min(1).max(MAX_EXPIRED_AT_ONCE) },
  grows: 0,
  apply(draft, { cids }) {
    const book = new PinBook(draft)
    for (const cid of cids) {
      const pin = book.get(cid)
      if (pin?.expires !== undefined && pin.expires <= draft.time) book.remove(cid)
    }
    return book.settle()
  },
})

/** Lets a feature's command remove a pin that the feature created. */
export function unpin(draft: Draft, cid: string): void {
  const book = new PinBook(draft)
  if (book.get(cid) !== undefined) book.remove(cid)
  book.settle()
}

export const PIN_COMMANDS = [pinSet, pinUnset, pinReplace, pinMove, pinsExpire] as const
