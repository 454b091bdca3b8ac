import { allocate, domainsOf } from './allocation.ts'
import { EVERYWHERE } from './pin-fields.ts'
import { seats, type AgreedPin } from './pin-readers.ts'
import { isQuarantined } from './quarantine.ts'
import type { Seat } from './seats.ts'
import { amongAwake, sleepingChange, sleepingHolders } from './sleeping-copies.ts'
import { listSuccessors } from './successors.ts'
import type { Tree } from './tree.ts'

const NOTHING: Change = { add: [], drop: [] }

export type RepairReason = 'lost' | 'draining' | 'below_min' | 'above_max' | 'everywhere' | 'rebalance' | 'proof_failed'

/** What `pin-move` is to be asked for; `add` and `drop` are peer ids. */
export interface PinMove {
  readonly cid: string
  readonly name: string
  readonly revision: number
  readonly add: readonly string[]
  readonly drop: readonly string[]
  readonly reason: RepairReason
}

/** A pin that has fewer failure domains than min, while no member can take another copy. */
export interface PinShort {
  readonly cid: string
  readonly name: string
  readonly wants: number
  readonly has: number
}

export interface RepairPlan {
  readonly moves: readonly PinMove[]
  readonly short: readonly PinShort[]
}

/**
 * Plans the repair of some pins, in their order, with at most one move per pin.
 *
 * A copy is lost when its member is down for longer than the grace period. It is replaced once fewer than min are left,
 * then up to max, and dropped only as far as max demands, so that a member that returns has not lost its copy
 * needlessly. A copy of a member that was removed is replaced at once, one of a member that is drained too, both up to
 * max; the latter is dropped only when min others are seen to be pinned. No copy on a live member is dropped while
 * nobody else is seen to have the content. A copy on a member that is down is still replaced: nobody can tell whether
 * it ever had the content, and if it has, it keeps it until the others have it, too. A completed move is not planned
 * again, so with a stable membership planning comes to an end. All of this concerns the members that are always on, and
 * `sleeping-copies.ts` plans for the others.
 *
 * A copy that its holder has failed to store is replaced as soon as another member has room for it, also above min.
 *
 * @param options.rebalance - whether pins move also for balance: from the member with the most pins to one with far
 *   fewer
 */
export function planRepair(
  tree: Tree,
  page: Iterable<AgreedPin>,
  facts: RepairFacts,
  options: { rebalance: boolean } = { rebalance: true },
): RepairPlan {
  const standing = seats(tree).filter(({ sleeps }) => !sleeps)
  const sleepers = seats(tree).filter(({ sleeps }) => sleeps)
  // A successor takes its copies by itself, and keeps them beyond max until it is promoted.
  const successors = sleepers.length > 0 ? listSuccessors(tree) : []
  const settled = sleepers.filter(({ peerId }) => !successors.includes(peerId))
  const held = new Map(standing.map(({ seat, pins }) => [seat, pins]))
  const quarantined = standing.filter(({ peerId }) => isQuarantined(tree, peerId))
  const moves: PinMove[] = []
  const short: PinShort[] = []
  for (const whole of page) {
    const pin = amongAwake(whole, standing, sleepers)
    const copies = sparing(quarantined, pin, copiesOf(pin, standing, facts))
    const repaired = pin.max === EVERYWHERE ? spread(pin, copies) : repair(pin, copies)
    const awake = [...copies.sound, ...repaired.add]
    const has = awake.length === 0 ? 0 : domainsOf([...awake, ...sleepingHolders(whole, sleepers, copies)])
    if (has < whole.min) short.push({ cid: pin.cid, name: pin.name, wants: whole.min, has })
    const isUp = (peerId: string) => facts.isDown(peerId) === undefined && !facts.lacksRoom?.(peerId, pin.cid)
    const isRest = isNothing(repaired)
    const extra = isRest && settled.length > 0 ? sleepingChange(whole, settled, copies, isUp) : NOTHING
    if (!isNothing(extra)) {
      moves.push(moveOf(pin, extra, reasonOf(pin, copies, extra)))
      continue
    }
    const change = isRest && options.rebalance ? rebalanced(pin, copies, held) : repaired
    if (change === undefined || isNothing(change)) continue
    moves.push(moveOf(pin, change, isRest ? 'rebalance' : reasonOf(pin, copies, change)))
  }
  return { moves, short }
}

function isNothing({ add, drop }: Change): boolean {
  return add.length + drop.length === 0
}

/** A member in quarantine gets a copy only if the minimum cannot be reached without it. */
function sparing(quarantined: readonly Seat[], { min }: AgreedPin, copies: Copies): Copies {
  if (quarantined.length === 0) return copies
  const candidates = copies.candidates.filter((seat) => !quarantined.includes(seat))
  return domainsOf([...copies.sound, ...candidates]) < min ? copies : { ...copies, candidates }
}

function moveOf({ cid, name, revision }: AgreedPin, { add, drop }: Change, reason: RepairReason): PinMove {
  return { cid, name, revision, add: add.map(({ peerId }) => peerId), drop, reason }
}

/** A member that is down keeps its copy, because it must have one for as long as it is a member. */
function spread(pin: AgreedPin, copies: Copies): Change {
  return { add: copies.candidates, drop: [...goneOf(copies, copies.candidates), ...leaversOf(pin, copies)] }
}

function repair(pin: AgreedPin, copies: Copies): Change {
  const { gone, leaving, sound, weak, failed, hasSource } = copies
  const isBelow = domainsOf(sound) < pin.min
  const isMoving = isBelow || gone.length > 0 || leaving.length > 0 || failed.length > 0 || copies.isOwed
  // A weak copy may come back, so it is replaced only below min, and counts until then.
  const most = pin.max - (isBelow ? 0 : weak.length - failed.length)
  const filled = isMoving ? refill(pin, copies, isBelow ? most : Math.max(most, sound.length)) : NOTHING
  const over = sound.length + filled.add.length - filled.drop.length + weak.length - pin.max
  const weakest = hasSource || filled.add.length > 0 ? weak.slice(0, Math.max(0, over)) : []
  const drop = [...goneOf(copies, filled.add), ...leaversOf(pin, copies), ...weakest.map(({ peerId }) => peerId)]
  return { add: filled.add, drop: [...drop, ...(isBelow ? filled.drop : surplus(pin, copies))] }
}

/** Up to `most` sound copies; one that shares its failure domain gives way where min cannot be reached otherwise. */
function refill(pin: AgreedPin, { sound, pinned, candidates }: Copies, most: number): Change {
  const places = [...sound, ...candidates].sort((a, b) => a.seat - b.seat)
  const seatsOf = (some: readonly Seat[]) => some.map(({ seat }) => seat)
  const min = Math.min(pin.min, domainsOf(places))
  const wanted = { cid: pin.cid, min, max: most, preferred: seatsOf(pinned), kept: seatsOf(sound) }
  const all = allocate(places, wanted) ?? []
  const add = candidates.filter(({ seat }) => all.includes(seat))
  if (pinned.length === 0) return { add: add.slice(0, Math.max(0, most - sound.length)), drop: [] }
  return { add, drop: sound.filter(({ seat }) => !all.includes(seat)).map(({ peerId }) => peerId) }
}

/** If there is no other copy, a removed member's copy stays as a record of who had the content. */
function goneOf({ gone, sound, weak, leaving }: Copies, add: readonly Seat[]): readonly string[] {
  return sound.length + weak.length + leaving.length + add.length > 0 ? gone : []
}

function leaversOf({ min }: AgreedPin, { leaving, pinned, sound, candidates }: Copies): string[] {
  const least = min === EVERYWHERE ? domainsOf([...sound, ...candidates]) : min
  return domainsOf(pinned) >= Math.max(1, least) ? leaving.map(({ peerId }) => peerId) : []
}

/** Sound copies over max; those that are pinned stay before those that are not. */
function surplus(pin: AgreedPin, { sound, pinned }: Copies): string[] {
  if (sound.length <= pin.max || pinned.length === 0) return []
  const preferred = pinned.map(({ seat }) => seat)
  const min = Math.min(pin.min, domainsOf(pinned), pin.max)
  const first = allocate(pinned, { cid: pin.cid, min, max: pin.max, preferred: [], kept: [] }) ?? preferred
  const keep = allocate(sound, { cid: pin.cid, min: 1, max: pin.max, preferred: first, kept: preferred }) ?? []
  return sound.filter(({ seat }) => !keep.includes(seat)).map(({ peerId }) => peerId)
}

function reasonOf(
  pin: AgreedPin,
  { gone, leaving, weak, bad, failed, sound, isOwed }: Copies,
  { add, drop }: Change,
): RepairReason {
  if (pin.max === EVERYWHERE && add.length > 0) return 'everywhere'
  if (
    add.length === 0 &&
    drop.some((peerId) => !gone.includes(peerId) && !leaving.some((one) => one.peerId === peerId))
  )
    return 'above_max'
  const isBelow = domainsOf(sound) < pin.min
  if (failed.length > 0) return isBelow ? 'below_min' : 'lost'
  if (isBelow && weak.some(({ peerId }) => bad.has(peerId))) return 'proof_failed'
  if (gone.length > 0 || (isBelow ? weak.length > 0 : isOwed)) return 'lost'
  return leaving.length > 0 ? 'draining' : 'below_min'
}

/** What was observed of members and copies; none of it is agreed. */
export interface RepairFacts {
  /** @returns the time in Unix milliseconds since which a member has been down, if that exceeds the grace period */
  isDown(peerId: string): number | undefined
  /** @returns peer ids of those that could not prove their copy */
  badCopies(cid: string): readonly string[]
  /** @returns peer ids of those that were seen to have it whole */
  pinnedCopies(cid: string): readonly string[]
  /** @returns peer ids of those that say that they cannot store it, and whose grace period is over */
  failedCopies?(cid: string): readonly string[]
  /** Whether a member could not store a copy of this pin. */
  lacksRoom?(peerId: string, cid: string): boolean
  /** Whether a member has once failed to store this pin. */
  hasRefused?(peerId: string, cid: string): boolean
}

/** The copies of a pin, by category. */
interface Copies {
  /** The peer ids of holders that were removed. */
  readonly gone: readonly string[]
  readonly leaving: readonly Seat[]
  /** Holders that have been down too long or have a bad copy, in the order in which they are to be dropped. */
  readonly weak: readonly Seat[]
  readonly bad: ReadonlySet<string>
  /** The weak holders that cannot store their copy. */
  readonly failed: readonly Seat[]
  /** Whether the pin is below max because a copy was given up for lack of room. */
  readonly isOwed: boolean
  readonly sound: readonly Seat[]
  /** The sound copies that are known to be pinned. */
  readonly pinned: readonly Seat[]
  /** Whether a member that stays or is leaving has the whole content. */
  readonly hasSource: boolean
  /** Members that have no copy and could take one. */
  readonly candidates: readonly Seat[]
}

/** `drop`: peer ids */
interface Change {
  readonly add: readonly Seat[]
  readonly drop: readonly string[]
}

function copiesOf(pin: AgreedPin, standing: readonly Seat[], facts: RepairFacts): Copies {
  const failed = facts.failedCopies?.(pin.cid) ?? []
  const bad = new Set([...facts.badCopies(pin.cid), ...failed])
  const seen = new Set(facts.pinnedCopies(pin.cid))
  const isUp = ({ peerId }: Seat) => facts.isDown(peerId) === undefined
  const isWeak = (seat: Seat) => bad.has(seat.peerId) || !isUp(seat)
  const held = standing.filter(({ peerId }) => pin.allocations.includes(peerId))
  const staying = held.filter(({ draining }) => !draining)
  const leaving = held.filter(({ draining }) => draining)
  const sound = staying.filter((seat) => !isWeak(seat))
  const pinned = sound.filter(({ peerId }) => seen.has(peerId))
  const downSince = ({ peerId }: Seat) => (bad.has(peerId) ? 0 : (facts.isDown(peerId) ?? Infinity))
  return {
    gone: pin.allocations.filter((peerId) => !held.some((seat) => seat.peerId === peerId)),
    leaving,
    weak: staying.filter(isWeak).sort((a, b) => downSince(a) - downSince(b) || a.seat - b.seat),
    bad,
    failed: staying.filter(({ peerId }) => failed.includes(peerId)),
    isOwed:
      held.length < pin.max &&
      standing.some((seat) => facts.hasRefused?.(seat.peerId, pin.cid) && !held.includes(seat)),
    sound,
    pinned,
    hasSource: pinned.length > 0 || leaving.some((seat) => seen.has(seat.peerId) && !isWeak(seat)),
    candidates: standing.filter(
      (seat) => !seat.draining && !isWeak(seat) && !held.includes(seat) && !facts.lacksRoom?.(seat.peerId, pin.cid),
    ),
  }
}

/** A pin is moved only if two members' counts differ by more than this plus a quarter of the mean. */
const MIN_GAP = 16

/**
 * Moves a pin from the member with the most pins to one with far fewer. Each move makes the difference smaller and
 * never reverses it, so that moving ends. The copy that goes is dropped in the same step: what is left must be pinned,
 * min copies or one fewer but never under two, so that a pin of one copy stays where it is.
 *
 * @param held - the number of pins of each seat, which is updated as moves are planned
 */
function rebalanced(pin: AgreedPin, copies: Copies, held: Map<number, number>): Change | undefined {
  const { sound, pinned, candidates } = copies
  if (pin.max === EVERYWHERE || sound.length < pin.allocations.length || pinned.length - 1 < leastLeft(pin.min))
    return undefined
  const pinsOf = ({ seat }: Seat) => held.get(seat) ?? 0
  const full = [...pinned].sort((a, b) => pinsOf(b) - pinsOf(a) || a.seat - b.seat)[0]
  if (full === undefined) return undefined
  const others = sound.filter((seat) => seat !== full)
  const fit = candidates.filter((seat) => isAsGood(seat, full, others))
  const empty = fit.sort((a, b) => pinsOf(a) - pinsOf(b) || a.seat - b.seat)[0]
  if (empty === undefined || (pinsOf(full) - pinsOf(empty) - MIN_GAP) * 4 <= meanOf(held)) return undefined
  held.set(full.seat, pinsOf(full) - 1)
  held.set(empty.seat, pinsOf(empty) + 1)
  return { add: [empty], drop: [full.peerId] }
}

function leastLeft(min: number): number {
  return Math.max(Math.min(min, 2), min - 1)
}

/** No failure domain or region is given up, and there is as much room. */
function isAsGood(seat: Seat, full: Seat, others: readonly Seat[]): boolean {
  const isOf = (key: 'domain' | 'region', one: Seat) => others.some((other) => other[key] === one[key])
  const keeps = (key: 'domain' | 'region') => seat[key] === full[key] || !isOf(key, seat) || isOf(key, full)
  return seat.space >= full.space && keeps('domain') && keeps('region')
}

function meanOf(held: ReadonlyMap<number, number>): number {
  let sum = 0
  for (const pins of held.values()) sum += pins
  return Math.floor(sum / Math.max(1, held.size))
}
