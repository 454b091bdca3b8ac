// Where a name cannot get versions, `add` notes it in the pin's metadata: on a node without a cell, and in a cell until
// all members know versions. `names/migration` converts the notes, and a document shows them as fields of their own.
import { isDeepStrictEqual } from 'node:util'
import { metadataSchema } from '../../../../consensus/cell-state/index.ts'
import { orUndefined } from '../../../../protocols/shared/errors.ts'
import type { ClaimedPin } from '../claims/claims.ts'
import type { PinFilter } from '../routes.ts'
import type { PinDocument, PinOptions } from '../schemas.ts'
import { KEPT_FOR } from './marks.ts'

type Metadata = Readonly<Record<string, string>>

/** The first name under which the content was added. */
const FILE_NAME = 'kairos-file-name'
/** When it was last added under each name, in Unix milliseconds. A pin that was added once has its time of creation. */
const ADDED = 'kairos-added'
const MAX_TIME = 8.64e15

/** The key by which the pinset's index finds a further name. Names that end alike may share it. */
function furtherName(name: string): Metadata {
  return { [`${ADDED}:${Buffer.from(name).subarray(-36).toString('base64url')}`]: '1' }
}

export const filtersForNote = (name: string): PinFilter[] => [
  { metadata: { [FILE_NAME]: name } },
  { metadata: furtherName(name) },
]
/** These filters find every pin with a note. */
export const NOTED: PinFilter[] = [{ metadataKey: FILE_NAME }, { metadataKey: ADDED }]
export const hasNotes = (metadata: Metadata): boolean => FILE_NAME in metadata || ADDED in metadata

function timesIn(metadata: Metadata | undefined): [name: string, at: number][] {
  const times = orUndefined(() => Object.entries(JSON.parse(metadata?.[ADDED] ?? '{}') as Record<string, number>))
  return (times ?? []).filter(([, at]) => Number.isInteger(at) && Math.abs(at) <= MAX_TIME)
}

function givenIn(metadata: Metadata): Metadata {
  return Object.fromEntries(Object.entries(metadata).filter(([key]) => key !== FILE_NAME && !key.startsWith(ADDED)))
}

/** The metadata that people give has the first right to the room, and the names that were used longest ago the last. */
function withNotes(given: Metadata, first: string | undefined, times: readonly [string, number][]): Metadata {
  const newest = times.toSorted(([, a], [, b]) => b - a)
  for (let count = newest.length; count >= 0; count--) {
    const kept = newest.slice(0, count)
    const noted: Metadata = Object.assign(
      { ...given, ...(first !== undefined && { [FILE_NAME]: first }) },
      count > 0 && { [ADDED]: JSON.stringify(Object.fromEntries(kept)) },
      ...kept.map(([name]) => name !== first && furtherName(name)),
    )
    if (metadataSchema.safeParse(noted).success) return noted
  }
  return given
}

/** The fields of a pin's document. */
export function splitFileName(metadata: Metadata): Pick<PinDocument, 'metadata' | 'fileName' | 'added'> {
  const added = timesIn(metadata).map(([name, at]) => [name, new Date(at).toISOString()] as const)
  return {
    metadata: givenIn(metadata),
    ...fileNameIn(metadata),
    ...(added.length > 0 && { added: Object.fromEntries(added) }),
  }
}

/** Undoes `splitFileName`. */
export function joinFileName({ metadata, fileName, added = {} }: PinDocument): Metadata {
  const times = Object.entries(added).map(([name, at]): [string, number] => [name, Date.parse(at)])
  return withNotes(metadata, fileName, times)
}

function fileNameIn({ [FILE_NAME]: fileName }: Metadata): { fileName?: string } {
  return fileName === undefined ? {} : { fileName }
}

/** Returns the names of a document, each with the time at which the content was last added under it. */
export function notesIn({
  added = {},
  fileName,
  created,
}: Pick<PinDocument, 'added' | 'fileName' | 'created'>): [name: string, time: number][] {
  const all = { ...(fileName !== undefined && { [fileName]: created }), ...added }
  return Object.entries(all).map(([name, time]) => [name, Math.max(0, Date.parse(time))])
}

/** @param created - when the pin was made, in Unix milliseconds */
export function withoutNotes(
  metadata: Metadata,
  created: number,
  ends: (name: string, time: number) => boolean,
): Metadata {
  const [times, first] = [timesIn(metadata), metadata[FILE_NAME]]
  const stays = first !== undefined && !ends(first, Math.max(0, new Map(times).get(first) ?? created))
  return withNotes(
    givenIn(metadata),
    stays ? first : undefined,
    times.filter(([name, at]) => !ends(name, Math.max(0, at))),
  )
}

/** @returns the pin without one of its noted names, or undefined unless it has that name and others */
export function withoutOneName<Pin extends ClaimedPin>(
  pin: Pin | undefined,
  name: string | undefined,
): Pin | undefined {
  if (pin === undefined || name === undefined) return undefined
  const metadata = withoutNotes(pin.metadata, 0, (noted) => noted.normalize() === name)
  const hasOthers = hasNotes(metadata) && !isDeepStrictEqual(metadata, pin.metadata)
  return hasOthers ? { ...pin, metadata, name: pin.name === name ? '' : pin.name } : undefined
}

/** Turns the name that `add` asks for into a note. */
export function asNoted({ added, ...options }: PinOptions, now: number): PinOptions {
  if (added?.name === undefined) return options
  return options.name === undefined ? { ...options, fileName: added.name } : { addedAt: now, ...options }
}

/** A name that stays keeps its time, and so its place among the versions. */
function renamed(before: Metadata, names: readonly string[], now: number, given = before): Metadata {
  const [times, first] = [new Map(timesIn(before)), before[FILE_NAME]]
  const timed = names.filter((name) => name !== first || times.has(name))
  const kept = timed.map((name): [string, number] => [name, times.get(name) ?? now])
  return withNotes(givenIn(given), names.find((name) => name === first) ?? names[0], kept)
}

/** Returns the metadata to ask for, so that a request loses neither a pin's metadata nor the names of its files. */
export function askedMetadata(
  { metadata, fileName, fileNames, name, addedAt }: PinOptions,
  before: Metadata | undefined,
  now: number,
): { metadata?: Metadata } {
  if (fileNames !== undefined && before !== undefined) return { metadata: renamed(before, fileNames, now, metadata) }
  const addedAs = fileName ?? (addedAt === undefined ? undefined : name)
  // A feature must see a request that leaves the metadata of its pin alone.
  const isOfFeature = [KEPT_FOR, 'kind', 'type'].some((key) => before !== undefined && key in before)
  if (metadata === undefined && (addedAs === undefined || isOfFeature)) return {}
  const times = new Map([...timesIn(before), ...timesIn(metadata)])
  if (addedAs !== undefined && (before ?? addedAt) !== undefined) times.set(addedAs, addedAt ?? now)
  const first = metadata?.[FILE_NAME] ?? before?.[FILE_NAME] ?? fileName
  return { metadata: withNotes(givenIn(metadata ?? before ?? {}), first, [...times]) }
}
