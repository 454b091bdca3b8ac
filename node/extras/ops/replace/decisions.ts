// The decisions of a replacement, as pure functions.
import { elsewhere, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { shellWord } from '../../../base/cli/text.ts'
import type { PinStatusDocument } from '../../../files/pins/index.ts'

const NO_SECRET = 'the successor does not have the secret of the cell yet'

/** What the successor knows about itself or about the old member. */
export interface Party {
  votes: boolean
  /** The chain lists it as a signer of the cell. */
  signs: boolean
  /** It can open what the cell has sealed. */
  hasSecret: boolean
}

export interface ReplacementFacts {
  name: string
  old: Party
  successor: Party
  /** The old member is connected. */
  isRunning: boolean
  acceptsLoss: boolean
  /** The chain grows, and the successor has caught up with it. */
  followsChain: boolean
}

/** @returns why the successor must not touch the old member's copies yet */
export function absenceOf({ name, isRunning, acceptsLoss }: ReplacementFacts): string | undefined {
  if (isRunning || acceptsLoss) return undefined
  return `${name} does not answer; start it, or run ${kairos(`member replace ${shellWord(name)}`)} again if it is lost`
}

/** @returns why the successor must stay a learner, apart from the old member's data */
export function findPromotionObstacle(situation: ReplacementFacts): string | undefined {
  const { old, successor, isRunning, followsChain } = situation
  if (!isRunning) return absenceOf(situation)
  if (old.hasSecret && !successor.hasSecret) return NO_SECRET
  // After the promotion nothing may wait for people, as a halted chain would.
  if (old.signs && !followsChain)
    return suggest`the chain has halted, or the successor is behind; see ${elsewhere('chain status')} there`.text
  return undefined
}

/** @returns why the cell cannot do without the old member yet, apart from its data */
export function obstacleOf(situation: ReplacementFacts): string | undefined {
  const { old, successor, isRunning } = situation
  const absence = absenceOf(situation)
  if (absence !== undefined) return absence
  if (old.votes && !successor.votes) return 'the successor has no vote yet'
  // A dead member can give nothing, and may have halted the chain, which only its removal starts again.
  if (!isRunning) return undefined
  if (old.hasSecret && !successor.hasSecret) return NO_SECRET
  if (old.signs && !successor.signs) return `the chain does not list the successor yet; see ${kairos('chain status')}`
  return undefined
}

/** Whose copy of a pin must be hashed before the old member is revoked. */
export function checkedAt(
  { allocations, owner }: { allocations: readonly string[]; owner: string },
  { old, successor }: { old: string; successor: string },
): string[] {
  if (allocations.includes(successor)) return [successor]
  // The blocks of a pin that the old member has just added may still be nowhere else.
  return allocations.includes(old) || owner === old ? allocations.filter((peerId) => peerId !== old) : []
}

/** Whether no member but the old one is seen to have a pin whole. */
export function isLostWith(old: string, { copies }: Pick<PinStatusDocument, 'copies'>): boolean {
  return !copies.some(({ peerId, status }) => peerId !== old && status === 'pinned')
}

/**
 * Sorts the folders that list the old member by what it cannot hand over. Only an owner that runs can share a folder.
 *
 * @param folders - each with its owners that are still members
 */
export function sortFolders(
  folders: readonly { id: string; owners: readonly string[] }[],
  old: string,
  isRunning: boolean,
): { lost: string[]; unshared: string[] } {
  const left = folders.filter(({ owners }) => !(isRunning && owners.includes(old)))
  const isOwned = ({ owners }: (typeof left)[number]): boolean => owners.some((peerId) => peerId !== old)
  return {
    lost: left.filter((folder) => folder.owners.includes(old) && !isOwned(folder)).map(({ id }) => id),
    unshared: left.filter(isOwned).map(({ id }) => id),
  }
}
