import type { MemberLink } from '../../../../protocols/links/index.ts'

/** Larger cells are not searched through all their failures; they get a lower bound. */
const MAX_SEARCHED_VOTERS = 11

/** What each member says of its own connections, by peer id. A member that could not be asked is missing. */
export type LinkMap = ReadonlyMap<string, MemberLink[]>

/** @returns the link if every end that was asked has it, `missing` if one lacks it, `unknown` if neither was asked */
export function linkBetween(map: LinkMap, one: string, other: string): { via?: string } | 'missing' | 'unknown' {
  const seenFrom = (from: string, to: string): (MemberLink | undefined)[] =>
    map.has(from) ? [map.get(from)!.find(({ peerId }) => peerId === to)] : []
  const views = [...seenFrom(one, other), ...seenFrom(other, one)]
  if (views.length === 0) return 'unknown'
  if (views.includes(undefined)) return 'missing'
  const via = views.find((view) => view?.via !== undefined)?.via
  return via === undefined ? {} : { via }
}

/**
 * A cell works while some voter is linked to a quorum, itself included. A relayed link fails with its relay.
 *
 * @returns how many voters may fail, whichever they are; -1 if no voter reaches a quorum even now
 */
export function faultTolerance(voters: readonly string[], map: LinkMap): number {
  const quorum = Math.floor(voters.length / 2) + 1
  const neighbours = voters.map((voter) =>
    voters.flatMap((other, at) => {
      const link = other === voter ? {} : linkBetween(map, voter, other)
      return typeof link === 'string' ? [] : [{ at, relayAt: voters.indexOf(link.via ?? '') }]
    }),
  )
  if (voters.length > MAX_SEARCHED_VOTERS) {
    // Of k + 1 voters that each have k links to spare, one survives any k failures.
    const spare = neighbours.map((links) => links.filter(({ relayAt }) => relayAt < 0).length - quorum)
    return Math.max(-1, ...spare.toSorted((a, b) => b - a).map((links, rank) => Math.min(links, rank)))
  }
  let fewestFatal = voters.length
  for (let failed = 0; failed < 2 ** voters.length; failed++) {
    const isUp = (at: number): boolean => at < 0 || ((failed >> at) & 1) === 0
    const works = neighbours.some(
      (links, leader) => isUp(leader) && links.filter(({ at, relayAt }) => isUp(at) && isUp(relayAt)).length >= quorum,
    )
    if (!works) fewestFatal = Math.min(fewestFatal, voters.filter((_, at) => !isUp(at)).length)
  }
  return fewestFatal - 1
}

/**
 * Voters count first, then learners, which get their vote only from a leader that reaches them. Every hand-over raises the
 * leader's reach, so leadership cannot go round in a circle, and a member that nobody reaches moves nothing.
 *
 * @returns the voter that reaches the most members, if it reaches more than the leader
 */
export function betterLeader(
  leader: string,
  { voters, learners }: { voters: readonly string[]; learners: readonly string[] },
  map: LinkMap,
): string | undefined {
  const reachOf = (voter: string): number => {
    const reached = new Set([voter, ...(map.get(voter) ?? []).map(({ peerId }) => peerId)])
    const among = (members: readonly string[]): number => members.filter((member) => reached.has(member)).length
    return among(voters) * (learners.length + 1) + among(learners)
  }
  const candidates = voters.filter((voter) => map.has(voter) && typeof linkBetween(map, leader, voter) !== 'string')
  const best = candidates.reduce((one, other) => (reachOf(other) > reachOf(one) ? other : one), leader)
  return best === leader ? undefined : best
}
