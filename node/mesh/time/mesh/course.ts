import { weightOf } from '../../../../protocols/shared/weight.ts'
import { clamp } from './line.ts'
import { enclose, medianOf, medianRange, midpoint, trimmed, votesOf, type Group, type Range } from './votes.ts'

/** Mesh time closes its distance to the machines' clocks with this time constant, which is 64 rounds. */
const PULL_MS = 512_000
/** This is 5 ms in a round. */
const MAX_PULL = 625e-6
/** Beyond this distance from the machines' clocks, mesh time is moved to them at once. */
export const FAR_MS = 1000

/** A validator as this node sees it. Offsets are relative to this node's mesh time, and rates to its monotonic clock. */
export interface Reading {
  /** False while the validator is listening. Its offset is then only a proposal. */
  hasJoined: boolean
  offset: number
  /** The offset stays within this range until the next round. */
  range: Range
  rate: number
  /** The rate of its monotonic clock, and the offset of its machine's clock. */
  skew: number
  host: number
  /** Where UTC is according to the validator's operator; infinite if the operator does not say. */
  utc: Range
  /** The bounds that the validator states for itself. */
  boundMs: number
  utcBoundMs: number
}

/** How a node wants to correct its clock. `pull` is the part of the rate that leads towards the machines' clocks. */
export interface ClockCorrection {
  offset: number
  rate: number
  pull: number
}

export interface Bounds {
  boundMs: number
  utcBoundMs: number
}

type Groups = readonly Group<Reading>[]

export function joinedOnly(groups: Groups): Groups {
  return groups.map(({ weight, members }) => ({
    weight,
    members: members.map((one) => (one?.hasJoined ? one : undefined)),
  }))
}

/**
 * The fault-tolerant midpoint of Welch and Lynch, tied to the machines' clocks.
 *
 * @returns undefined unless more than two thirds of the weight answer
 */
export function agreedCourse(groups: Groups): ClockCorrection | undefined {
  const third = weightOf(groups) / 3
  const offsets = votesOf(groups, ({ offset }) => offset)
  if (weightOf(offsets) <= 2 * third) return undefined
  const hosts = votesOf(groups, ({ host }) => host)
  const agreed = midpoint(trimmed(offsets, third))
  const nearest = clamp(agreed, ...trimmed(hosts, third))
  const offset = Math.abs(nearest - agreed) > FAR_MS ? nearest : agreed
  // Between two middle clocks nothing pulls, so one wrong machine of two does not drag the other along.
  const middle = (side: 0 | 1): number => medianRange(hostEnds(groups, side))[side]
  const pull = clamp((clamp(offset, middle(0), middle(1)) - offset) / PULL_MS, -MAX_PULL, MAX_PULL)
  return {
    offset,
    pull,
    rate:
      pull +
      midpoint(
        trimmed(
          votesOf(groups, ({ skew }) => skew),
          third,
        ),
      ),
  }
}

/** The lower or the upper median of the machines' clocks of each operator that answers. */
function hostEnds(groups: Groups, side: 0 | 1) {
  return groups.flatMap(({ weight, members }) => {
    const hosts = members.flatMap((one) => one?.host ?? [])
    return 2 * hosts.length > members.length ? [{ weight, value: medianOf(hosts)[side] }] : []
  })
}

/**
 * A listening node takes the time of those that have joined, so that its own machine's clock disturbs nobody. If all are
 * listening, they meet at the median.
 */
export function joiningCourse(groups: Groups): ClockCorrection | undefined {
  const seen = groups.map(({ weight, members }) => {
    const joined = members.filter((one) => one?.hasJoined === true)
    const answering = members.filter((one) => one !== undefined)
    return { weight, members: joined.length > 0 && 2 * answering.length > members.length ? joined : members }
  })
  const third = weightOf(groups) / 3
  const offsets = votesOf(seen, ({ offset }) => offset)
  if (weightOf(offsets) <= 2 * third) return undefined
  const leading = seen.filter(({ members }) => members.every((one) => one?.hasJoined))
  const choose = (valueOf: (reading: Reading) => number): number => {
    const all = votesOf(seen, valueOf)
    const preferred = midpoint(medianRange(leading.length > 0 ? votesOf(leading, valueOf) : all))
    return clamp(preferred, ...trimmed(all, third))
  }
  return { offset: choose(({ offset }) => offset), rate: choose(({ rate }) => rate), pull: 0 }
}

/** A node that is no validator trusts the validators of its own cell. */
export function followingCourse(leaders: readonly Reading[]): ClockCorrection {
  const median = (values: number[]): number => midpoint(medianOf(values))
  return { offset: median(leaders.map(({ offset }) => offset)), rate: median(leaders.map(({ rate }) => rate)), pull: 0 }
}

export function agreedBounds(groups: Groups): Bounds {
  return {
    boundMs: reach(enclose(joinedOnly(groups), ({ range }) => range)),
    utcBoundMs: reach(enclose(groups, ({ utc }) => utc)),
  }
}

export function followingBounds(leaders: readonly Reading[]): Bounds {
  return {
    boundMs: Math.min(...leaders.map(({ range, boundMs }) => reach(range) + boundMs)),
    utcBoundMs: Math.min(...leaders.map(({ range, utcBoundMs }) => reach(range) + utcBoundMs)),
  }
}

function reach([low, high]: Range): number {
  return Math.max(Math.abs(low), Math.abs(high))
}
