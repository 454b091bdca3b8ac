// Decides, without any effect, which roots are merged or given up, and which keys open them.
import { CodedError } from '../../../protocols/shared/errors.ts'
import { MAX_FURTHER_KEYS } from './commands.ts'
import { STRETCHES_OF_ROOT, type Listed } from './format.ts'
import { formatMonth, type OpenRoot, type PinnedRoot } from './roots.ts'

/** The present month is merged when it has this many roots more than it needs. */
const MAX_SPARE_ROOTS = 64

export function listDistinct(roots: readonly OpenRoot[], floor = 0): Listed[] {
  const all = roots.flatMap(({ block }) => block.stretches).filter(({ times }) => times[1] >= floor)
  return [...new Map(all.map((one) => [`${one.stretch}`, one])).values()].sort((a, b) => a.times[1] - b.times[1])
}

/** Divides stretches into the lists of roots. A root has those of one month. */
export function* divide<T extends Pick<Listed, 'times'>>(all: readonly T[]): Generator<T[]> {
  for (const ofMonth of Map.groupBy(all, ({ times }) => formatMonth(times[1])).values())
    while (ofMonth.length > 0) yield ofMonth.splice(0, STRETCHES_OF_ROOT)
}

/** @returns the time from which on the stretches are young enough and fit, or 0 if all do; those after `latest` do not count */
export function findFloor(roots: readonly OpenRoot[], [cutoff, latest]: [number, number], spaceBytes: number): number {
  let left = spaceBytes
  const unwanted = listDistinct(roots)
    .filter(({ times }) => times[1] <= latest)
    .findLast(({ bytes, times }) => (left -= bytes) < 0 || times[1] < cutoff)
  return unwanted === undefined ? 0 : unwanted.times[1] + 1
}

export interface KeyChange {
  recipient?: string | undefined
  revokeOthers?: boolean | undefined
}

/** A new key never ends an earlier one, which may lie in a safe. @returns all recipients, beginning with the first */
export function planKeys(had: readonly string[], { recipient, revokeOthers }: KeyChange): readonly string[] {
  if (revokeOthers && !recipient)
    throw new CodedError('E_MEMORY_KEY', 'name the recovery key to keep', { hint: 'add --key-file FILE' })
  if (revokeOthers) return [recipient!]
  if (!recipient || had.includes(recipient)) return had
  if (had.length <= MAX_FURTHER_KEYS) return [...had, recipient]
  throw new CodedError(
    'E_MEMORY_KEY',
    `the memory already has ${had.length} recovery keys, so this one was not added`,
    {
      hint: 'leave out --key-file to keep these keys, or add --revoke-other-keys to replace them all',
    },
  )
}

interface Plan {
  /** Each root that nobody needs once the given ones are safe. */
  replaced: Map<PinnedRoot, OpenRoot[]>
  /** The groups of roots whose stretches are to be listed anew. */
  merges: OpenRoot[][]
}

/** All nodes rank roots alike, so two of them never give up two roots for each other. */
export function planRoots(
  roots: readonly OpenRoot[],
  { floor, locator, further = [], now }: { floor: number; locator: string; further?: string[]; now: number },
  locked: readonly PinnedRoot[] = [],
): Plan {
  const [listers, needed, replaced] = [new Map<string, OpenRoot>(), [] as OpenRoot[], new Map<PinnedRoot, OpenRoot[]>()]
  for (const root of roots.toSorted((a, b) => b.block.level - a.block.level || (a.pin.cid < b.pin.cid ? -1 : 1))) {
    const cids = listDistinct([root], floor).map(({ stretch }) => `${stretch}`)
    if (cids.every((cid) => listers.has(cid))) replaced.set(root, [...new Set(cids.map((cid) => listers.get(cid)!))])
    else needed.push(root)
    for (const cid of cids) if (!listers.has(cid)) listers.set(cid, root)
  }
  // A recovery has listed the stretches of such a root again.
  for (const root of locked) {
    const heirs = root.block?.stretches.map(({ stretch }) => listers.get(`${stretch}`))
    if (heirs?.every((heir) => heir !== undefined)) replaced.set(root, [...new Set(heirs)])
  }
  const isStale = ({ block }: OpenRoot): boolean =>
    block.locator !== locator ||
    `${block.further ?? []}` !== `${further}` ||
    block.stretches.some(({ times }) => times[1] < floor)
  const merges = [...Map.groupBy(needed, ({ block }) => formatMonth(block.stretches[0]!.times[1]))].filter(
    ([month, group]) => {
      const spare = group.length - [...divide(listDistinct(group, floor))].length
      return spare > (month === formatMonth(now) ? MAX_SPARE_ROOTS : 0) || group.some(isStale)
    },
  )
  return { replaced, merges: merges.map(([, group]) => group) }
}
