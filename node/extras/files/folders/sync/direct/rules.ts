/**
 * The decisions of direct sync, as pure functions. They rest on one invariant: a revision's vector covers that of
 * another only if a person who had the other's content, or content that covers it, has replaced it. Only such a
 * revision may replace a change that no stored version has.
 */
import type { AnyEntry, BaseEntry } from '../tree.ts'
import {
  MAX_ACTORS,
  MAX_COMMITS,
  MAX_PAST,
  type Commit,
  type Content,
  type Offer,
  type Revision,
  type Vector,
} from './schemas.ts'

/** Equal keys mean equal content. Times and privacy do not count. */
export function keyOf(entry: AnyEntry | Content): string {
  if (entry?.kind !== 'file') return entry?.kind ?? 'absent'
  return `${entry.hash}${entry.executable ? 'x' : ''}${entry.isLink ? '@' : ''}`
}

const shortKeyOf = (entry: AnyEntry | Content): string => keyOf(entry).slice(0, 12)
const latestOf = (keys: string[]): string[] => [...new Set(keys.toReversed())].slice(0, MAX_PAST).reverse()

export function baseEntryOf(content: Content): BaseEntry | null {
  if (content.kind !== 'file') return content.kind === 'directory' ? content : null
  const { mtimeMs: _, ...file } = content
  return { ...file, stamp: '' }
}

export const covers = (later: Vector, earlier: Vector): boolean =>
  Object.entries(earlier).every(([actor, count]) => (later[actor] ?? 0) >= count)

export const follows = (later: Vector, earlier: Vector): boolean => covers(later, earlier) && !covers(earlier, later)

/** Makes the revision for a change on this disk. A full vector begins anew, which can cost a conflict copy. */
export function raise(before: Revision, actor: string, change: Pick<Revision, 'content' | 'author'>): Revision {
  const kept = Object.keys(before.vector).length < MAX_ACTORS || actor in before.vector ? before.vector : {}
  const past = Object.keys(before.vector).length === 0 ? [] : latestOf([...before.past, shortKeyOf(before.content)])
  return { ...change, vector: { ...kept, [actor]: (before.vector[actor] ?? 0) + 1 }, past }
}

/**
 * Makes one revision of two that have the same content, so that an edit of it follows both. A revision that a commit has
 * replaced is left out, because the other device's next edit would not cover it.
 */
export function join(mine: Revision, theirs: Revision, commits: readonly Commit[]): Revision | undefined {
  if ([theirs, ...commits].some(({ vector }) => covers(vector, mine.vector))) return theirs
  const vector = { ...mine.vector }
  for (const [actor, count] of Object.entries(theirs.vector)) vector[actor] = Math.max(count, vector[actor] ?? 0)
  if (Object.keys(vector).length > MAX_ACTORS) return undefined
  return { ...(mine.author === '' ? theirs : mine), vector, past: latestOf([...theirs.past, ...mine.past]) }
}

/** Keeps the newest of the commits that no other one covers. */
export function withCommit(known: readonly Commit[], commit: Commit): readonly Commit[] {
  const replaces = (one: Commit, other: Commit): boolean =>
    follows(one.vector, other.vector) || (covers(one.vector, other.vector) && one.sequence >= other.sequence)
  if (known.some((one) => replaces(one, commit))) return known
  const kept = [...known.filter((one) => !replaces(commit, one)), commit]
    .sort((a, b) => b.sequence - a.sequence)
    .slice(0, MAX_COMMITS)
  return kept.includes(commit) ? kept : known
}

export interface OfferFacts {
  /** What this disk has. The vector is empty if the path has taken no part yet. */
  mine: Revision
  base: BaseEntry | undefined
  commits: readonly Commit[]
}

export type OfferVerdict = 'known' | 'join' | 'take' | 'conflict' | 'other base' | 'needs a version'

export function judgeOffer({ mine, base, commits }: OfferFacts, theirs: Revision, theirBase: string): OfferVerdict {
  const [here, there] = [mine.content, theirs.content]
  if ([mine, ...commits].some(({ vector }) => covers(vector, theirs.vector))) return 'known'
  if (here.kind === 'ignored' || there.kind === 'ignored') return 'known'
  if (keyOf(here) === keyOf(there)) return 'join'
  const isLater = Object.keys(mine.vector).length > 0 && covers(theirs.vector, mine.vector)
  if (!isLater && keyOf(here) !== keyOf(base)) return 'conflict'
  if (!isLater && theirBase !== keyOf(base)) return 'other base'
  if ([here, there].some((content) => content.kind === 'file' && content.isLink)) return 'needs a version'
  if (there.kind === 'absent') return base === undefined && theirBase === 'absent' ? 'take' : 'needs a version'
  return here.kind === 'absent' || here.kind === there.kind ? 'take' : 'needs a version'
}

export interface ReturnFacts {
  revision: Revision
  base: BaseEntry | undefined
  /** What the newest version has at the path. */
  stored: AnyEntry
  /** The known commits that the history confirms. */
  commits: readonly Commit[]
  /** Whether a version has changed the path since the base, even if it is now as it was. */
  hasChangedMeanwhile: boolean
  self: string
  /** The devices that may have a revision of the path. */
  partners: readonly string[]
  /** What the devices that have just answered say about the path. */
  answers: ReadonlyMap<string, { isAway: boolean; offer: Offer | undefined }>
}

/** Decides whether a path may be merged with the newest version. @returns the devices for which it must wait */
export function findAwaited(facts: ReturnFacts): string[] {
  const { revision, base, stored, answers, self } = facts
  const { vector, content, author } = revision
  if (content.kind === 'ignored' || keyOf(content) === keyOf(stored)) return []
  const isChanged = keyOf(content) !== keyOf(base)
  // This device has nothing to send. It waits only if the stored content may be what a person has replaced here.
  if (!isChanged && !revision.past.includes(shortKeyOf(stored))) return []
  const ahead = [...answers].filter(([, { offer }]) => offer?.revision && follows(offer.revision.vector, vector))
  if (ahead.length > 0) return ahead.map(([peerId]) => peerId)
  const isConflict = keyOf(stored) !== keyOf(base)
  if (isChanged && author !== self) {
    const answer = answers.get(author)
    if (answer === undefined) return [author]
    // The author makes the conflict copy, so that there is only one.
    const theirs = answer.offer?.revision?.vector
    if (isConflict && !answer.isAway && theirs && covers(theirs, vector)) return [author]
  }
  const isExplained = isConflict
    ? facts.commits.some((commit) => keyOf(commit.content) === keyOf(stored))
    : !facts.hasChangedMeanwhile
  return isExplained
    ? []
    : facts.partners.filter((peerId) => answers.get(peerId)?.offer?.isSent ?? !answers.has(peerId))
}
