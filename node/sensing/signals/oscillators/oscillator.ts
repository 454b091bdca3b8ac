// One oscillator (protocols/oscillators/spec.md). It has no clock and no network: its driver calls `step` once a slot.
import { latch, latchParams } from '../../phase/index.ts'
import { midpointOf, phaseAt, reachedBy, trimmedMidpoint, wrapped, type Motion, type WeightedMotion } from './motion.ts'
import type { Tracked } from './tracking.ts'

/** A new oscillator listens for this many slots, so that it joins a group without moving it. */
const LISTENING_SLOTS = 3
/** After a restart it waits this long for the first of the others, because the node has to connect first. */
const RECONNECTING_SLOTS = 15
const NEAR_TURNS = 1 / 8
/** A listener tries the phases of this many others as the centre of their group. */
const MAX_CENTRES = 16
/** T forgets as a window of 20 slots does. */
const DECAY = Math.exp(-3.676 / 20)
/** Another oscillator counts in the lock after this many slots, so that newcomers do not end it. */
const SETTLING_SLOTS = 10
/** Liars can outweigh the honest for a few slots while values are lost, so the others change the frequency only by this share. */
const MAX_SLEW = 0.001
/** Without any sensor, the frequency returns to the rhythm by this share of its distance in each slot. */
const RETURN = 0.05
const LATCH = latchParams()

/** An oscillator of the same name and rhythm. */
export interface Member {
  readonly peerId: string
  readonly cell: string
}

export interface Peer extends Member {
  /** Its latest values. Undefined if it has stalled. */
  readonly motion: Motion | undefined
}

/** Gives each member its share of its operator's weight. At least one share is positive. */
export type Weigh = <T extends Member>(members: readonly T[]) => (T & { weight: number })[]

export interface Heard {
  readonly peers: readonly Peer[]
  /** The sensors of this name that are phase-locked. */
  readonly sensors: readonly (Member & { motion: Tracked })[]
  /** Whether any sensor of this name is known, be it stalled or noisy. */
  readonly hasSensors: boolean
  readonly weigh: Weigh
  /** This node, unless it only listens. */
  readonly self: Member | undefined
}

export class Oscillator {
  readonly rhythmHz: number
  /** Undefined while it listens. */
  motion: Motion | undefined
  isLocked = false
  /** The real part of T that two thirds of the weight reach. */
  t = 0
  /** How far it was behind the others in the last slot, in cycles. Undefined if it heard none. */
  lagTurns: number | undefined
  /** The frequency of the sensors that it follows. */
  #steadyHertz: number | undefined
  #listened = 0
  readonly #listeningSlots: number
  #pairs = new Map<string, { t: number; slots: number }>()

  /** @param start - with it, the oscillator does not listen first */
  constructor(rhythmHz: number, start?: Motion, isRestarted = false) {
    this.#listeningSlots = isRestarted ? RECONNECTING_SLOTS : LISTENING_SLOTS
    this.rhythmHz = rhythmHz
    this.motion = start
  }

  get followsSensors(): boolean {
    return this.#steadyHertz !== undefined
  }

  /** Computes the values for the slot that begins at `timeS`. */
  step(timeS: number, heard: Heard): void {
    const { motion: own, rhythmHz } = this
    if (own === undefined && ++this.#listened <= (heard.peers.length > 0 ? LISTENING_SLOTS : this.#listeningSlots))
      return
    const others = heard.peers.flatMap(({ motion, ...member }) => (motion === undefined ? [] : { ...member, motion }))
    const all = own === undefined || heard.self === undefined ? others : [...others, { ...heard.self, motion: own }]
    const alone = own ?? { timeS: 0, turns: 0, hertz: rhythmHz }
    const agreed = others.length === 0 ? alone : agree(heard.weigh(all), rhythmHz, own?.timeS ?? timeS, own)
    const next = this.#steered(agreed, timeS, heard)
    const hertz = Math.min(1.5 * rhythmHz, Math.max(rhythmHz / 2, next.hertz))
    this.motion = { timeS, turns: phaseAt({ ...next, hertz }, timeS), hertz }
    if (own === undefined) return
    const theirs = others.length === 0 ? undefined : midpointOf(heard.weigh(others), own.timeS, own.turns)
    this.lagTurns = theirs && wrapped(theirs.turns - own.turns)
    this.t = this.#compare(own, heard)
    this.isLocked = isLockedAt(this.t, this.isLocked)
  }

  #steered(agreed: Motion, timeS: number, heard: Heard): Motion {
    const { sensors, peers, self, weigh } = heard
    const steadyHertz = this.#steadyHertz
    this.#steadyHertz = undefined
    // The last slots before the sensors lost their lock may already have been noise.
    if (!holdAThird(sensors, self === undefined ? peers : [...peers, self], weigh))
      return { ...agreed, hertz: steadyHertz ?? this.#paced(agreed.hertz, heard) }
    const weighted = weigh(sensors)
    this.#steadyHertz = trimmedMidpoint(weighted.map(({ motion, weight }) => ({ value: motion.steadyHertz, weight })))
    return midpointOf(weighted, timeS, phaseAt(agreed, timeS))
  }

  #paced(agreedHertz: number, { self, hasSensors }: Heard): number {
    if (this.motion === undefined || self === undefined) return agreedHertz
    const [{ hertz: own }, most] = [this.motion, MAX_SLEW * this.rhythmHz]
    const hertz = Math.min(own + most, Math.max(own - most, agreedHertz))
    return hasSensors ? hertz : hertz + RETURN * (this.rhythmHz - hertz)
  }

  /** @returns the real part of T that two thirds of the weight reach, and at least one other oscillator */
  #compare(own: Motion, { peers, self, weigh }: Heard): number {
    const before = this.#pairs
    this.#pairs = new Map()
    const settled = peers.flatMap((peer) => {
      const product = peer.motion && Math.cos(2 * Math.PI * (phaseAt(peer.motion, own.timeS) - own.turns))
      const { t = product ?? 0, slots = 0 } = before.get(peer.peerId) ?? {}
      const pair = { t: DECAY * t + (1 - DECAY) * (product ?? t), slots: slots + 1 }
      this.#pairs.set(peer.peerId, pair)
      return pair.slots < SETTLING_SLOTS ? [] : { ...peer, value: product === undefined ? 0 : pair.t }
    })
    const others = settled.filter(({ motion }) => motion !== undefined)
    if (others.length === 0) return this.followsSensors ? 1 : 0
    const all = weigh<Member & { value: number }>(self === undefined ? settled : [...settled, { ...self, value: 1 }])
    return Math.min(reachedBy(all, 2 / 3), Math.max(...others.map(({ value }) => value)))
  }
}

/** Whether the operators of `some` have a third of the weight beside those of `others`, so that they cannot all be liars. */
export function holdAThird(some: readonly Member[], others: readonly Member[], weigh: Weigh): boolean {
  if (some.length === 0) return false
  const cells = new Set(some.map(({ cell }) => cell))
  const shares = weigh([...some, ...others]).map(({ cell, weight }) => ({ value: Number(cells.has(cell)), weight }))
  return reachedBy(shares, 1 / 3) === 1
}

export function isLockedAt(t: number, wasLocked: boolean): boolean {
  return latch(LATCH, wasLocked, t * Math.abs(t), Infinity)
}

/**
 * The phase and the frequency that a group moves to. Until the group has met, all unwrap the phases at the same place, because
 * liars could otherwise keep two clusters apart.
 */
export function agree(all: readonly WeightedMotion[], rhythmHz: number, timeS: number, own?: Motion): Motion {
  const phases = all.map(({ motion, weight }) => ({ turns: phaseAt(motion, timeS), weight }))
  const isCentre = (centre: number): boolean => {
    const nearness = phases.map(({ turns, weight }) => ({ value: -Math.abs(wrapped(turns - centre)), weight }))
    return -reachedBy(nearness, 2 / 3) <= NEAR_TURNS
  }
  const centres = own === undefined ? phases.slice(0, MAX_CENTRES).map(({ turns }) => turns) : [phaseAt(own, timeS)]
  return midpointOf(all, timeS, centres.find(isCentre) ?? phaseAt({ timeS: 0, turns: 0, hertz: rhythmHz }, timeS))
}

/** @param operators - their weights in the chain */
export function weighBy(operators: readonly { cell: string; weight: number }[]): Weigh {
  const weights = new Map(operators.map(({ cell, weight }) => [cell, weight]))
  return (members) => {
    const byCell = Map.groupBy(members, ({ cell }) => cell)
    const hasWeight = members.some(({ cell }) => (weights.get(cell) ?? 0) > 0)
    return members.map((member) => ({
      ...member,
      weight: (hasWeight ? (weights.get(member.cell) ?? 0) : 1) / byCell.get(member.cell)!.length,
    }))
  }
}
