import { randomBytes } from 'node:crypto'
import { setTimeout as delay } from 'node:timers/promises'
import type { Member, Source } from './source.ts'

const TURN_PREFIX = 'stopping.turn.'
/** The label of a caller that has died blocks others for this long. */
const TURN_MS = 30_000
const TRIES = 12
const PAUSE_MS = 25

/**
 * Lets one caller of the cell at a time read and then change the leases, because labels have no conditional write.
 * Each caller writes a label of its own and then reads all labels, so of two callers at least one sees the other.
 *
 * @param peerId - the member that carries the caller's label
 * @param work - gets the members as they are during this turn
 * @returns undefined if the caller did not get a turn
 */
export async function inTurn<T>(
  source: Source,
  peerId: string,
  work: (members: Member[]) => Promise<T>,
): Promise<T | undefined> {
  for (let tried = 1; tried <= TRIES; tried++) {
    const [key, begunAt] = [`${TURN_PREFIX}${randomBytes(8).toString('hex')}`, source.now()]
    try {
      await source.label(peerId, key, new Date(begunAt + TURN_MS).toISOString())
      const members = await source.members()
      const others = turnsAmong(members).filter((turn) => turn.key !== key)
      // The other half of the time is left for the work and for unequal clocks.
      const isInTime = source.now() < begunAt + TURN_MS / 2
      if (isInTime && others.every(({ untilMs }) => untilMs <= source.now())) return await work(members)
    } finally {
      // A label that cannot be removed now expires.
      await source.label(peerId, key, null).catch(() => undefined)
    }
    await delay(2 * PAUSE_MS * tried * Math.random())
  }
  return undefined
}

export const isTurnLabel = (key: string): boolean => key.startsWith(TURN_PREFIX)

/** Removes the labels of callers that have died. */
export async function endExpiredTurns(source: Source, members: readonly Member[]): Promise<void> {
  for (const { peerId, key, untilMs } of turnsAmong(members))
    if (untilMs <= source.now()) await source.label(peerId, key, null)
}

function turnsAmong(members: readonly Member[]) {
  return members.flatMap(({ peerId, labels }) =>
    Object.entries(labels)
      .map(([key, value]) => ({ peerId, key, untilMs: Date.parse(value) }))
      .filter(({ key, untilMs }) => isTurnLabel(key) && !Number.isNaN(untilMs)),
  )
}
