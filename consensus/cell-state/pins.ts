import { z } from 'zod'
import { defineCommand } from './command-table.ts'
import type { Draft } from './draft.ts'
import { peerIdSchema, whole } from './fields.ts'
import { MAX_EXPIRED_AT_ONCE, MAX_MEMBERS, MAX_PINS_AT_ONCE } from './limits.ts'
import { PinDraft } from './pin-draft.ts'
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
    const pinDraft = new PinDraft(draft)
    for (const [at, spec] of pins.entries()) {
      const refused = setPin(draft.time, pinDraft, spec)
      if (refused !== undefined) return { ...refused, at }
    }
    return pinDraft.settle()
  },
})

/** If the pin exists, it keeps `created`, its owner, and the holders that can still hold it. */
function setPin(time: number, pinDraft: PinDraft, spec: PinSpec): Refusal | undefined {
  const before = pinDraft.get(spec.cid)
  const preferred = (spec.allocations ?? []).flatMap((peerId) => pinDraft.currentSeat(peerId)?.seat ?? [])
  const pin = {
    created: before?.created ?? Math.min(spec.created ?? time, time),
    owner: before?.owner ?? pinDraft.ownerOf(spec.owner),
    seats: before?.seats ?? [],
    name: spec.name ?? before?.name ?? '',
    mode: spec.mode ?? before?.mode ?? 'recursive',
    ...askedOf(spec, before),
    expires: spec.expires === undefined ? before?.expires : (spec.expires ?? undefined),
    metadata: spec.metadata ?? before?.metadata ?? {},
    origins: spec.origins ?? before?.origins ?? [],
    priority: spec.priority ?? before?.priority ?? 0,
  }
  return pinDraft.allot(spec.cid, pin, preferred)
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
    const pinDraft = new PinDraft(draft)
    if (pinDraft.get(cid) === undefined) return { ok: false, code: 'E_PIN_UNKNOWN' }
    pinDraft.remove(cid)
    return pinDraft.settle()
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
    const pinDraft = new PinDraft(draft)
    const source = pinDraft.get(from)
    if (source === undefined) return { ok: false, code: 'E_PIN_UNKNOWN' }
    if (from === to) return { ok: true }
    const target = pinDraft.get(to)
    if (!keep) pinDraft.remove(from)
    const known = { created: target?.created ?? draft.time, owner: target?.owner ?? pinDraft.ownerOf(owner) }
    const refused = pinDraft.allot(to, { ...source, ...known, seats: target?.seats ?? [] }, source.seats)
    return refused ?? pinDraft.settle()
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
    const pinDraft = new PinDraft(draft)
    const pin = pinDraft.get(cid)
    if (pin === undefined) return { ok: false, code: 'E_PIN_UNKNOWN' }
    if (pin.revision !== revision) return { ok: false, code: 'E_PIN_CHANGED' }
    const added = add.map((peerId) => pinDraft.currentSeat(peerId))
    if (added.includes(undefined)) return { ok: false, code: 'E_MEMBER_UNKNOWN' }
    if (added.some((seat) => seat?.draining)) return { ok: false, code: 'E_MEMBER_DRAINING' }
    const dropped = drop.map((peerId) => pinDraft.ownerOf(peerId))
    const left = pin.seats.filter((seat) => pinDraft.isCurrentSeat(seat) && !dropped.includes(seat))
    const seats = [...new Set([...left, ...added.map((seat) => seat!.seat)])].sort((a, b) => a - b)
    if (seats.length === 0) return { ok: false, code: 'E_PIN_LAST' }
    if (add.length > 0 && pinDraft.isOverMax(pin, seats)) return { ok: false, code: 'E_PIN_MAX' }
    pinDraft.put(cid, { ...pin, seats })
    return pinDraft.settle()
  },
})

/** Removes the given pins that have expired by the state's time, which may differ from the proposer's. */
const pinsExpire = defineCommand({
  type: 'pins-expire',
  since: 1,
  schema: { cids: z.array(pinCidSchema).min(1).max(MAX_EXPIRED_AT_ONCE) },
  grows: 0,
  apply(draft, { cids }) {
    const pinDraft = new PinDraft(draft)
    for (const cid of cids) {
      const pin = pinDraft.get(cid)
      if (pin?.expires !== undefined && pin.expires <= draft.time) pinDraft.remove(cid)
    }
    return pinDraft.settle()
  },
})

/** Lets a feature's command remove a pin that the feature created. */
export function unpin(draft: Draft, cid: string): void {
  const pinDraft = new PinDraft(draft)
  if (pinDraft.get(cid) !== undefined) pinDraft.remove(cid)
  pinDraft.settle()
}

export const PIN_COMMANDS = [pinSet, pinUnset, pinReplace, pinMove, pinsExpire] as const
