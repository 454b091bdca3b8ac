// The versions of one name, wherever they are known from, and the choice of one of them.
import { command, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { counted } from '../../base/cli/text.ts'
import type { Caller } from '../../base/http/caller.ts'
import { ALL_RESOURCES, demand, mayAccess } from '../../base/http/rights.ts'
import { nameWord, plainName, timeOf, type HistoryPage, type VersionRow } from '../pins/index.ts'
import type { Keep, Version } from './model.ts'
import { isExplicit } from './spelling.ts'

export type Listed = Pick<Version, 'cid' | 'by' | 'time'> & {
  [Key in 'number' | 'bytes' | 'files' | 'terms' | 'isSet']?: Version[Key] | undefined
}

export interface History {
  name: string
  kind: 'added' | 'set'
  count: number
  keep?: Keep | undefined
  /** It may have versions that only a plain `add` has made. */
  wasAdded?: boolean | undefined
  /** Yields the newest first. @param from - the highest number */
  versions(from?: number): IteratorObject<Listed, undefined>
}

/** `at` is a number or a time, and `back` counts from the version that it gives. */
export interface Choice {
  back: number
  at?: string | undefined
}

/** A history that is known whole. @param all - the newest first */
export function historyOf(name: string, kind: History['kind'], all: readonly Listed[]): History {
  return {
    name,
    kind,
    count: all.length,
    versions: (from = Infinity) => all.values().filter(({ number = 0 }) => number <= from),
  }
}

/** @throws {CodedError} E_VERSION_UNKNOWN */
export function choose(history: History, { back, at }: Choice): Listed {
  const number = at !== undefined && /^\d+$/.test(at) ? Number(at) : undefined
  const until = at === undefined || number !== undefined ? Infinity : Date.parse(at)
  let steps: number | undefined
  for (const version of history.versions(number)) {
    if (steps === undefined && version.number !== (number ?? version.number)) break
    if (version.time <= until) steps ??= back
    if (steps !== undefined && steps-- === 0) return version
  }
  const { name, count } = history
  const which = number === undefined ? (at === undefined ? `~${back}` : `from ${at} or earlier`) : String(number)
  throw new CodedError(
    'E_VERSION_UNKNOWN',
    `${name} has no version ${which}${at !== undefined && back > 0 ? ` with ${back} before it` : ''}`,
    {
      hint: suggest`${command('name history', [nameWord(name)])} lists its ${counted(count, 'version')}`,
    },
  )
}

export function rowOf({ number, cid, by, time, bytes, files, terms }: Listed): VersionRow {
  return {
    ...(number !== undefined && { number }),
    cid,
    by,
    time: timeOf(time),
    ...(bytes !== undefined && { bytes }),
    ...(files !== undefined && { files }),
    ...(terms?.expires !== undefined && { expires: timeOf(terms.expires) }),
  }
}

export function keepText(keep: Keep | undefined): { keep?: string } {
  if (keep === undefined) return {}
  if ('versions' in keep) return { keep: String(keep.versions) }
  const [unit, ms] = Object.entries({ d: 86_400_000, h: 3_600_000, m: 60_000 }).find(
    ([, one]) => keep.ms % one === 0,
  ) ?? ['s', 1000]
  return { keep: `${keep.ms / ms}${unit}` }
}

/** Returns one page of a history, or with a choice only that version. */
export function pageOf(
  history: History,
  { limit, before, ...choice }: { limit: number; before?: number | undefined } & Partial<Choice>,
): HistoryPage {
  const { name, kind, count, keep } = history
  const isChosen = (choice.back ?? choice.at) !== undefined
  const found = isChosen
    ? [choose(history, { back: 0, ...choice })]
    : history
        .versions(before && before - 1)
        .take(limit + 1)
        .toArray()
  const next = (found.length > limit && found[limit - 1]!.number) || null
  return { name, kind, count, ...keepText(keep), versions: found.slice(0, limit).map(rowOf), next }
}

/** An added name is a pin's business, and a set name has rights of its own. */
function rightToRead(
  kind: string,
  name: string,
): Parameters<typeof mayAccess> extends [Caller, ...infer Right] ? Right : never {
  return kind === 'added' || kind === 'pin' ? ['pin.read', ALL_RESOURCES] : ['name.read', name]
}

export const mayRead = (caller: Caller, kind: string, name: string): boolean =>
  mayAccess(caller, ...rightToRead(kind, name))
export const demandToRead = (caller: Caller, kind: string, name: string): void =>
  demand(caller, ...rightToRead(kind, name))

/** Checks the right to a text as it is spelt, so that a refusal does not tell whether the name exists. */
export function demandAsSpelt(caller: Caller, text: string): void {
  demandToRead(caller, isExplicit(text) ? 'set' : 'pin', plainName(text.trim()))
}

export function withoutPinRead(caller: Caller): Caller {
  return { ...caller, may: (action, resource) => action !== 'pin.read' && mayAccess(caller, action, resource) }
}

/** The right to set a name must not open the files that were added under it before, so those keep the rights of pins. */
export function visibleTo(caller: Caller, history: History): History {
  if (history.kind === 'added' || !history.wasAdded || mayRead(caller, 'added', history.name)) return history
  const versions = (from?: number) => history.versions(from).filter(({ isSet }) => isSet !== false)
  return {
    ...history,
    versions,
    get count() {
      return versions().reduce((count) => count + 1, 0)
    },
  }
}
