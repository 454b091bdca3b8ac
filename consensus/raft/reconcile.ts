import type { Change, Configuration, EngineStatus } from '../../wasm/raft/types.ts'

/** A member according to the agreed state. The leader changes the Raft configuration to match. */
export interface DesiredMember {
  readonly id: number
  readonly isRemoved: boolean
  /** The member stays a learner, or becomes one. */
  readonly isLearner?: boolean
  /** The member is promoted only while the cell has fewer voters than this. */
  readonly maxVoters?: number
}

/** A learner within this many entries of the leader's log has caught up. */
const CAUGHT_UP = 64

/**
 * Returns the leader's next configuration changes towards the desired members. New members become learners, and
 * learners that have caught up become voters, as far as there is room.
 * A removed voter is demoted to a learner before it is dropped, so that it
 * still learns of its removal: it may stop then, and a cell of two needs both members to commit the change. Several
 * changes are made together by joint consensus. No voter is demoted while the remaining ones would lack a quorum.
 *
 * @param since - a voter counts towards that quorum only if it has the log up to this index; see {@link Departures}
 * @returns no changes if the configuration matches, if a joint change is in progress, or on a follower
 */
export function nextChanges(
  desired: readonly DesiredMember[],
  configuration: Configuration,
  status: EngineStatus,
  since = 0,
): Change[] {
  if (status.role !== 'leader' || configuration.votersOutgoing.length > 0) return []
  const voters = new Set(configuration.voters)
  const learners = new Set(configuration.learners)
  const hasCaughtUp = (id: number) => {
    const progress = status.progress.find((one) => one.id === id)
    return (
      progress !== undefined && progress.active && progress.match > 0 && progress.match + CAUGHT_UP >= status.lastIndex
    )
  }
  let staying =
    voters.size - desired.filter(({ id, isRemoved, isLearner }) => (isRemoved || isLearner) && voters.has(id)).length
  const changes = desired.flatMap(({ id, isRemoved, isLearner, maxVoters = Infinity }): Change[] => {
    if ((isRemoved || isLearner) && voters.has(id)) return [{ kind: 'learner', id }]
    if (isRemoved) return learners.has(id) ? [{ kind: 'remove', id }] : []
    if (!learners.has(id)) return voters.has(id) ? [] : [{ kind: 'learner', id }]
    if (isLearner || staying >= maxVoters || !hasCaughtUp(id)) return []
    staying += 1
    return [{ kind: 'voter', id }]
  })
  const others = changes.filter(({ id }) => !voters.has(id))
  if (others.length === changes.length) return changes
  const remaining = [
    ...configuration.voters.filter((id) => !changes.some((change) => change.id === id)),
    ...others.flatMap(({ kind, id }) => (kind === 'voter' ? id : [])),
  ]
  const answering = status.progress.filter(
    ({ id, active, match }) => active && match >= since && remaining.includes(id),
  )
  return 2 * answering.length > remaining.length ? changes : others
}

/**
 * Remembers when the leader learnt which voters depart. A voter that has failed still counts as active for up to an
 * election timeout, so only its acknowledgement of the departure shows that it was there.
 */
export class Departures {
  #key = ''
  #index = 0

  /** @returns the commit index at which this leader first saw the voters that depart now */
  since(desired: readonly DesiredMember[], { voters }: Configuration, { term, commit }: EngineStatus): number {
    const departing = desired.filter(({ id, isRemoved, isLearner }) => (isRemoved || isLearner) && voters.includes(id))
    const key = [term, ...departing.map(({ id }) => id)].join()
    if (key !== this.#key) [this.#key, this.#index] = [key, commit]
    return this.#index
  }
}

/** @returns the other active voter with the longest matching log; undefined if there is none */
export function successor(status: EngineStatus, configuration: Configuration, self: number): number | undefined {
  const candidates = status.progress.filter(
    ({ id, active }) => id !== self && active && configuration.voters.includes(id),
  )
  return candidates.toSorted((a, b) => b.match - a.match)[0]?.id
}
