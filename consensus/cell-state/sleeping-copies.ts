import { domainsOf } from './allocation.ts'
import { EVERYWHERE } from './pin-fields.ts'
import type { AgreedPin } from './pin-readers.ts'
import type { Seat } from './seats.ts'

/** A member that sleeps gets a copy of an existing pin that has fewer than this many, as far as max allows. */
const USUAL_COPIES = 2

/** What repair knows about one pin, apart from the members that sleep. */
export interface AwakeCopies {
  readonly sound: readonly Seat[]
  readonly pinned: readonly Seat[]
  readonly bad: ReadonlySet<string>
}

/** The pin as the members that are always on must hold it: they reach its minimum by themselves, as far as they can. */
export function amongAwake(pin: AgreedPin, awake: readonly Seat[], sleepers: readonly Seat[]): AgreedPin {
  if (sleepers.length === 0) return pin
  const most = Math.max(1, domainsOf(awake.filter(({ draining }) => !draining)))
  const allocations = pin.allocations.filter((holder) => !sleepers.some(({ peerId }) => peerId === holder))
  return { ...pin, min: Math.min(pin.min, most), allocations }
}

/** The members that sleep and keep their copy. Their absence is no loss. */
export function sleepingHolders(pin: AgreedPin, sleepers: readonly Seat[], { bad }: AwakeCopies): Seat[] {
  return sleepers.filter(({ peerId, draining }) => pin.allocations.includes(peerId) && !draining && !bad.has(peerId))
}

/**
 * Plans the copies of the members that sleep, once the other copies need no repair. A copy is dropped only when all the
 * others are seen to be pinned.
 */
export function sleepingChange(
  pin: AgreedPin,
  sleepers: readonly Seat[],
  copies: AwakeCopies,
  isUp: (peerId: string) => boolean,
): { add: Seat[]; drop: string[] } {
  const { sound, pinned, bad } = copies
  const max = pin.max === EVERYWHERE ? Infinity : pin.max
  const kept = sleepingHolders(pin, sleepers, copies).slice(0, Math.max(0, max - sound.length))
  const held = sleepers.filter(({ peerId }) => pin.allocations.includes(peerId))
  const isSafe = pinned.length > 0 && pinned.length === sound.length
  const drop = held.filter((seat) => isSafe && !kept.includes(seat)).map(({ peerId }) => peerId)
  const wanted = max === Infinity ? max : Math.min(max, Math.max(pin.min, USUAL_COPIES))
  const lacking = sound.length === 0 ? 0 : wanted - sound.length - kept.length
  const free = sleepers.filter((seat) => !held.includes(seat) && !seat.draining && !bad.has(seat.peerId))
  return { add: free.filter(({ peerId }) => isUp(peerId)).slice(0, Math.max(0, lacking)), drop }
}
