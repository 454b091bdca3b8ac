// Finds the work that only a yielded history has. An entry that is merely older than the cell's is no work, and is left out
// where the two states prove that. In doubt it is kept.
import { isDeepStrictEqual } from 'node:util'
import { z } from 'zod'
import {
  featureMapKeys,
  findFork,
  get,
  isMemoryPin,
  pinOf,
  pins,
  revocations,
  rosterEntry,
  versionOfPin,
} from '../../../../consensus/cell-state/index.ts'
import type { AgreedPin, Origin, Tree } from '../../../../consensus/cell-state/index.ts'
import { findCommonState, type CommonState } from '../../../../consensus/cell-state/common-state.ts'
import { KEY } from '../../../../consensus/cell-state/records.ts'
import { bytesOfKey, KeyView, type KeyRecord } from '../../../../consensus/kv/index.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { isSetName, namesIn, versionsOf } from '../../../files/names/index.ts'
import { agreedNames, claimsOn, exportRowOf, pinExportRow, type NameValue } from '../../../files/pins/index.ts'
import type { Rescue } from '../../../base/host/rescue.ts'
import { compareSettings } from './settings.ts'

const ALL_KEYS = { from: '', to: undefined }
/** Other claims belong to records of features, which are not brought over. */
const OF_PEOPLE = /^(owner|glyph|versions|name:|token:)/
const NAMES = featureMapKeys('names')
const base64 = z.string().nullable()
/** Both histories had the entry when they parted, and the kept one has removed it since. */
const isRemoved = z.literal(true).optional()
const markRemoved = (holds: boolean) => holds && ({ isRemoved: true } as const)

/** `was` is what the cell had at the time of the export. `isConflict` says that the cell may have changed it too. */
export const exportRow = z.discriminatedUnion('type', [
  z.object({ type: z.literal('pin'), pin: pinExportRow, isRemoved }),
  z.object({ type: z.literal('blocks'), cid: z.string(), of: z.string() }),
  z.object({
    type: z.literal('name'),
    name: z.string(),
    cid: z.string(),
    was: z.string().nullable(),
    isAdded: z.literal(true).optional(),
    isConflict: z.boolean(),
    isRemoved,
  }),
  z.object({
    type: z.literal('key'),
    key: z.string(),
    value: base64,
    expires: z.number(),
    was: base64,
    isConflict: z.boolean(),
    isRemoved,
  }),
  z.object({ type: z.literal('revocation'), peerId: z.string(), name: z.string() }),
  z.object({ type: z.literal('token'), revoked: z.string().regex(/^[a-z0-9._-]{1,64}\/[0-9a-f]{16}$/) }),
  z.object({ type: z.literal('manual'), what: z.string(), text: z.string().optional() }),
  z.object({ type: z.literal('gap'), part: z.string() }),
])
export type ExportRow = z.output<typeof exportRow>

export type Rows = Generator<ExportRow | undefined>

export const isDamage = (error: unknown): boolean => /_(CORRUPT|MISSING|DIVERGED|FOREIGN)$/.test(codeOf(error))

/** Yields undefined for each entry that it passes over, so that the caller can let other work run. */
export function* listDifferences(yielded: Tree, kept: Tree, origin: Origin, rescue: Partial<Rescue>): Rows {
  yield* despiteDamage('revocations', compareRevocations(yielded, kept, origin, rescue))
  const { sharedIndex, isContained } = findFork(yielded, kept)
  if (isContained) return
  const recorded = findCommonState(yielded, kept)
  const common = {
    has: () => false,
    lacks: () => false,
    ...recorded,
    index: Math.max(sharedIndex, recorded?.index ?? 0),
  }
  yield* despiteDamage('pins', comparePins(yielded, kept, common))
  yield* despiteDamage('names', withTheirPins(compareNames(yielded, kept, common), yielded, kept, common))
  yield* despiteDamage('keys', compareKeys(new KeyView(yielded), new KeyView(kept)))
  yield* despiteDamage('settings', compareSettings(yielded, kept, common, rescue))
  yield* despiteDamage('removals', listRemovals(yielded, kept, common))
}

function* despiteDamage(part: string, rows: Rows): Rows {
  try {
    yield* rows
  } catch (error) {
    if (!isDamage(error)) throw error
    yield { type: 'gap', part }
  }
}

function* compareRevocations(yielded: Tree, kept: Tree, origin: Origin, rescue: Partial<Rescue>): Rows {
  const known = new Set(Array.from(revocations(kept), ({ peerId }) => peerId))
  for (const { peerId } of revocations(yielded)) {
    if (known.has(peerId)) continue
    const entry = rosterEntry(kept, origin, peerId) ?? rosterEntry(yielded, origin, peerId)
    yield { type: 'revocation', peerId, name: entry?.name || peerId }
  }
  for (const revoked of rescue.listLostRevocations?.(yielded, kept) ?? []) yield { type: 'token', revoked }
}

/** A pin whose copies have moved since the fork counts as changed, because the state does not tell the two apart. */
function* comparePins(yielded: Tree, kept: Tree, common: CommonState): Rows {
  for (const pin of pins(yielded))
    yield versionOfPin(yielded, pin.cid)! > common.index ? comparePin(pin, yielded, kept, common) : undefined
}

/** A name may get content that was pinned before the histories parted, and that the kept one has unpinned since. */
function* withTheirPins(names: Rows, yielded: Tree, kept: Tree, common: CommonState): Rows {
  const seen = new Set<string>()
  for (const row of names) {
    const pin = row?.type === 'name' && !seen.has(row.cid) ? pinOf(yielded, row.cid) : undefined
    if (pin !== undefined && pinOf(kept, pin.cid) === undefined && versionOfPin(yielded, pin.cid)! <= common.index) {
      seen.add(pin.cid)
      yield comparePin(pin, yielded, kept, common)
    }
    yield row
  }
}

function* compareNames(yielded: Tree, kept: Tree, common: CommonState): Rows {
  for (const [name, versions] of agreedNames.entries(yielded)) {
    const [own, theirs] = [versions[0]!, valuesOf(kept, name)]
    const [was = null] = theirs[0] ?? []
    const key = NAMES + name
    const isKnown =
      was === own[0] || common.has(key, get(yielded, key)) || theirs.some((one) => isDeepStrictEqual(one, own))
    const isConflict = was !== null && !valuesOf(yielded, name).some((one) => isDeepStrictEqual(one, theirs[0]))
    yield isKnown
      ? undefined
      : { type: 'name', name, cid: own[0], was, isConflict, ...markRemoved(was === null && common.has(key)) }
  }
  for (const { name, revision } of namesIn(yielded)) {
    const [own] = revision <= common.index || isSetName(yielded, name) ? [] : valuesOf(yielded, name)
    const theirs = own === undefined ? [] : valuesOf(kept, name)
    const [was = null] = theirs[0] ?? []
    const isKnown = own === undefined || was === own[0] || theirs.some((one) => isDeepStrictEqual(one, own))
    const isConflict =
      !isKnown && was !== null && !valuesOf(yielded, name).some((one) => isDeepStrictEqual(one, theirs[0]))
    yield isKnown ? undefined : { type: 'name', name, cid: own[0], was, isAdded: true, isConflict }
  }
}

/** Returns all that a name has stood for, the newest first. */
function valuesOf(tree: Tree, name: string): NameValue[] {
  const numbered = Array.from(versionsOf(tree, name), ({ cid, by, time }): NameValue => [cid, by, time])
  return [...(isSetName(tree, name) ? agreedNames.get(tree, name)! : []), ...numbered]
}

function* listRemovals(yielded: Tree, kept: Tree, common: CommonState): Rows {
  for (const [name] of agreedNames.entries(kept)) {
    const isGone = agreedNames.get(yielded, name) === undefined && common.has(NAMES + name)
    yield isGone ? { type: 'manual', what: `the removal of the name ${name}` } : undefined
  }
  for (const pin of pins(kept)) {
    const isGone = pin.metadata['kind'] !== 'epochs' && pinOf(yielded, pin.cid) === undefined && !isMemoryPin(pin)
    const wasShared = isGone && (common.has(KEY.pin(pin.cid)) || versionOfPin(kept, pin.cid)! <= common.index)
    const isRepeatable = wasShared && claimsOn(kept, pin).some(({ by }) => OF_PEOPLE.test(by))
    yield isRepeatable ? { type: 'manual', what: `the removal of the pin ${pin.cid}` } : undefined
  }
}

function comparePin(pin: AgreedPin, yielded: Tree, kept: Tree, common: CommonState): ExportRow | undefined {
  if (pin.metadata['kind'] === 'epochs' && /^epochs \d+-\d+$/.test(pin.name)) return undefined
  const describe = (tree: Tree, one: AgreedPin) => {
    const claims = claimsOn(tree, one).filter(({ by }) => OF_PEOPLE.test(by))
    return claims.length === 0 ? undefined : exportRowOf({ ...one, allocations: [], created: pin.created }, claims)
  }
  const [own, theirs] = [describe(yielded, pin), pinOf(kept, pin.cid)]
  if (own === undefined) return theirs ? undefined : { type: 'blocks', cid: pin.cid, of: claimsOn(yielded, pin)[0]!.by }
  if (theirs && isDeepStrictEqual(own, describe(kept, theirs))) return undefined
  return { type: 'pin', pin: own, ...markRemoved(theirs === undefined && common.has(KEY.pin(pin.cid))) }
}

/** A key with a lease is left out, because its holder has lost the lease with the generation. */
function* compareKeys(yielded: KeyView, kept: KeyView): Rows {
  // Each generation begins at a revision of its own, so a record that both histories have had lies before the fork.
  let shared = 0
  const note = (one: KeyRecord | null, other: KeyRecord | undefined): undefined => {
    if (one !== null && one[1] === other?.[1] && one[0] === other[0]) shared = Math.max(shared, one[1])
  }
  for (const [key, record] of yielded.records(ALL_KEYS)) yield note(record, kept.record(key))
  for (const { key, before } of kept.changes(0, ALL_KEYS)) yield note(before, yielded.record(key))
  for (const { key, before } of yielded.changes(0, ALL_KEYS)) yield note(before, kept.record(key))
  const read = (view: KeyView, record?: KeyRecord) =>
    record ? Buffer.from(view.value(record)).toString('base64') : null
  const compare = (name: string, own?: KeyRecord, theirs?: KeyRecord): ExportRow | undefined => {
    const [key, value, was] = [Buffer.from(bytesOfKey(name)).toString('base64'), read(yielded, own), read(kept, theirs)]
    if (value === was || (own ?? theirs)![3] !== '') return undefined
    const marks = { isConflict: (theirs?.[1] ?? 0) > shared, ...markRemoved(theirs === undefined && own![0] <= shared) }
    return { type: 'key', key, value, expires: own?.[4] ?? 0, was, ...marks }
  }
  for (const [key, own] of yielded.records(ALL_KEYS))
    yield own[1] > shared ? compare(key, own, kept.record(key)) : undefined
  for (const [key, theirs] of kept.records(ALL_KEYS))
    yield theirs[1] <= shared && yielded.record(key) === undefined ? compare(key, undefined, theirs) : undefined
}
