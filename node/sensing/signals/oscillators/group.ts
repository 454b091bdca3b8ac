import { areClocksTooCoarse } from '../../phase/index.ts'
import type { SignalComparison, SignalSite } from '../routes.ts'
import { isSameRhythm, phaseAt, reachedBy, wrapped, type Motion } from './motion.ts'
import { agree, type Oscillator, type Weigh } from './oscillator.ts'
import type { HeardOscillator, Identity } from './peers.ts'

/** The oscillators of one name, as one node sees them. */
export interface Group {
  readonly rhythmHz: number
  readonly isLocked: boolean
  readonly followsSensors: boolean
  /** That of this node's oscillator, or else the one that the others agree on. */
  readonly motion: Motion | undefined
  /** This node's comes first, if it has one. */
  readonly members: readonly GroupMember[]
  readonly own: Oscillator | undefined
}

interface GroupMember {
  readonly peerId: string
  readonly name: string
  readonly rhythmHz: number
  readonly motion: Motion | undefined
  readonly isLocked: boolean
}

interface Seen {
  self: Identity & { peerId: string }
  own: Oscillator | undefined
  heard: readonly HeardOscillator[]
  weigh: Weigh
  nowS: number
}

/** @returns undefined if there is no oscillator */
export function groupOf({ self, own, heard, weigh, nowS }: Seen): Group | undefined {
  const others = heard
    .map(({ news, ...peer }) => ({ ...peer, rhythmHz: news.rhythmHz, isLocked: news.locked && !!peer.motion, news }))
    .toSorted((a, b) => a.name.localeCompare(b.name))
  if (own !== undefined) {
    const { rhythmHz, isLocked, followsSensors, motion } = own
    const members = [{ peerId: self.peerId, name: self.name, rhythmHz, motion, isLocked }, ...others]
    return { rhythmHz, isLocked, followsSensors, motion, members, own }
  }
  if (others.length === 0) return undefined
  const byRhythm = [...Map.groupBy(weigh(others), ({ rhythmHz }) => rhythmHz.toPrecision(6)).values()]
  const weightOf = (some: readonly { weight: number }[]): number => some.reduce((sum, { weight }) => sum + weight, 0)
  const alike = weigh(byRhythm.reduce((a, b) => (weightOf(b) > weightOf(a) ? b : a)))
  const mostSay = (isSo: (one: (typeof alike)[number]) => boolean): boolean =>
    reachedBy(
      alike.map((one) => ({ value: Number(isSo(one)), weight: one.weight })),
      2 / 3,
    ) === 1
  const live = alike.flatMap(({ motion, ...member }) => (motion === undefined ? [] : { ...member, motion }))
  const { rhythmHz } = alike[0]!
  return {
    rhythmHz,
    isLocked: mostSay(({ isLocked }) => isLocked),
    followsSensors: mostSay(({ news }) => news.follows),
    motion: live.length === 0 ? undefined : agree(weigh(live), rhythmHz, nowS),
    members: others,
    own,
  }
}

/**
 * The rows of the oscillators in a comparison. Their lags are those of this moment, behind `reference`.
 *
 * @param boundMs - the error of the reference's times, if it is a sensor
 */
export function rowsOf(group: Group, reference: Motion | undefined, nowS: number, boundMs = 0): SignalSite[] {
  const isCoarse = areClocksTooCoarse(2 * Math.PI * group.rhythmHz, boundMs)
  return group.members.map(({ peerId, name, rhythmHz, motion, isLocked }, at) => {
    const isAlike = isSameRhythm(group.rhythmHz, rhythmHz)
    const isComparable = isAlike && motion !== undefined && reference !== undefined
    const behind = isComparable ? wrapped(phaseAt(reference, nowS) - phaseAt(motion, nowS)) : undefined
    const silent = at === 0 && group.own !== undefined ? 'waiting' : 'stalled'
    return {
      peerId,
      name,
      isOscillator: true,
      state: motion === undefined ? silent : isAlike ? 'running' : 'different',
      rhythmHz,
      slotS: 1,
      value: null,
      inStep: behind === undefined ? null : Math.max(0, Math.cos(2 * Math.PI * behind)) ** 2,
      locked: isLocked && isAlike,
      nEff: 0,
      falseAlarm: 0,
      lag:
        behind === undefined || isCoarse
          ? null
          : { degrees: 360 * behind, ms: (1000 * behind) / rhythmHz, errorDegrees: 0.36 * rhythmHz * boundMs },
      clocksTooCoarse: isComparable && isCoarse,
    }
  })
}

/** The comparison of a signal that has no sensor. */
export function compareGroup(name: string, group: Group, nowS: number, wanted?: string): SignalComparison {
  const { members, rhythmHz } = group
  const usual = members.find((one) => one.motion !== undefined && isSameRhythm(rhythmHz, one.rhythmHz))
  const named = members.find((one) => one.name === wanted || one.peerId === wanted)
  const reference = named ?? usual ?? members[0]!
  const rows = rowsOf(group, reference.motion, nowS)
  const others = rows.filter(({ peerId }) => peerId !== reference.peerId)
  const values = others.flatMap(({ inStep }) => inStep ?? []).toSorted((a, b) => a - b)
  return {
    name,
    kind: 'rhythm',
    rhythmHz,
    frequencyHz: reference.motion?.hertz ?? null,
    slotS: 1,
    together: values[values.length >> 1] ?? null,
    falseAlarm: values.length === 0 ? null : 0,
    compared: values.length === 0 ? 0 : values.length + 1,
    reference: reference.name,
    sites: [{ ...rows.find(({ peerId }) => peerId === reference.peerId)!, inStep: null, lag: null }, ...others],
    input: null,
  }
}
