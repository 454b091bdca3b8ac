import { weightOf } from '../../../../protocols/shared/weight.ts'

/** The validators of one operator, with one value each. The value of a silent validator is undefined. */
export interface Group<T> {
  readonly weight: number
  readonly members: readonly (T | undefined)[]
}

export interface Vote {
  readonly weight: number
  readonly value: number
}

export type Range = readonly [low: number, high: number]

export const midpoint = ([low, high]: Range): number => (low + high) / 2

/** The lowest and the highest value that remain when just under `weight` is dropped from each end. */
export function trimmed(votes: readonly Vote[], weight: number): Range {
  const sorted = votes.toSorted((a, b) => (a.value === b.value ? 0 : a.value - b.value))
  const firstOf = (list: readonly Vote[]): number => {
    let passed = 0
    return list.find((vote) => (passed += vote.weight) >= weight)!.value
  }
  return [firstOf(sorted), firstOf(sorted.toReversed())]
}

/** The middle value twice, or the two middle values. */
export function medianRange(votes: readonly Vote[]): Range {
  return trimmed(votes, weightOf(votes) / 2)
}

export function medianOf(values: readonly number[]): Range {
  return medianRange(values.map((value) => ({ weight: 1, value })))
}

/** One vote for each operator of which more than half of the validators answer: the median of their values. */
export function votesOf<T>(groups: readonly Group<T>[], valueOf: (member: T) => number): Vote[] {
  return groups.flatMap(({ weight, members }) => {
    const values = members.filter((member) => member !== undefined).map(valueOf)
    return 2 * values.length > members.length ? [{ weight, value: midpoint(medianOf(values)) }] : []
  })
}

/**
 * Encloses the median of the honest operators, if less than a third of the weight lies. The value of an operator is the
 * median of its validators. A silent validator could have any value, so its interval is infinite.
 */
export function enclose<T>(groups: readonly Group<T>[], rangeOf: (member: T) => Range): Range {
  const end = (side: 0 | 1, unknown: number): number => {
    const votes = groups.map(({ weight, members }) => ({
      weight,
      value: medianOf(members.map((member) => (member === undefined ? unknown : rangeOf(member)[side])))[side],
    }))
    return trimmed(votes, weightOf(groups) / 3)[side]
  }
  return [end(0, -Infinity), end(1, Infinity)]
}
