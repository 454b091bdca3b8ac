import { z } from 'zod'
import { defineCodec } from '../../protocols/shared/codec.ts'
import { replicationOf, type Replication } from './allocation.ts'
import type { Draft } from './draft.ts'
import { whole } from './fields.ts'
import { MAX_VALUE_BYTES } from './limits.ts'
import { PinDraft } from './pin-draft.ts'
import { copiesSchema, EVERYWHERE, pinCidSchema, pinModeSchema, pinSpecSchema } from './pin-fields.ts'
import { pinRecord } from './pin-records.ts'
import { counterRecord, KEY, readRecord, type Result } from './records.ts'
import { entries, type Tree } from './tree.ts'

/** The most claims that one pin can have. All of them must fit into one command. */
export const MAX_CLAIMS = 128

const termsShape = {
  mode: pinModeSchema,
  min: copiesSchema.exactOptional(),
  max: copiesSchema.exactOptional(),
  expires: whole.exactOptional(),
}
export const termsSchema = z.strictObject(termsShape)
/** What a claim asks for. Absent copies mean the cell's default. `expires` is in Unix milliseconds; absent means never. */
export type Terms = z.infer<typeof termsSchema>

/** `by` is the kind of the claimant, followed by a colon and an id where there are several of the kind. */
const claimSchema = z.strictObject({ by: z.string().regex(/^[a-z]{1,16}(:[\x21-\x7e]{1,128})?$/), ...termsShape })
export type Claim = z.infer<typeof claimSchema>

/**
 * A whole new version of one pin. `was` is the version that the proposer saw (`versionOfPin`). `pin` is null to unpin;
 * otherwise an absent field means the default. `claims` replaces the stored claims, and is empty if none need storing.
 */
export const pinChangeSchema = z.strictObject({
  cid: pinCidSchema,
  was: whole.nullable(),
  pin: pinSpecSchema.nullable(),
  claims: z.array(claimSchema).max(MAX_CLAIMS),
})
export type PinChange = z.infer<typeof pinChangeSchema>

/** [index of the entry that wrote it, `created` of its pin, terms] */
const claimRecord = defineCodec('state claim', MAX_VALUE_BYTES, z.tuple([whole, whole, termsSchema]))
const claimKey = (cid: string, by: string): string => `pin-claim/${cid}/${by}`
/** An index of when the first stored claim on each pin expires. */
const ENDS = 'pin-claim-end/'
const TIME_DIGITS = 16
const endKey = (time: number, cid: string): string => `${ENDS}${String(time).padStart(TIME_DIGITS, '0')}/${cid}`

/** The default of a cell that is large enough. It ranks claims without depending on today's members. */
const USUAL: Replication = { min: 2, max: 3 }

/** Returns terms that satisfy all of the given ones: the latest expiry, the most copies and the deepest mode. */
export function strongestTerms(all: readonly Terms[]): Terms {
  const [min, max] = [mostCopies(all, 'min'), mostCopies(all, 'max')]
  const expires = Math.max(...all.map((terms) => terms.expires ?? Infinity))
  return {
    mode: all.some(({ mode }) => mode === 'recursive') ? 'recursive' : 'direct',
    ...(min !== undefined && { min }),
    ...(max !== undefined && { max }),
    ...(expires !== Infinity && { expires }),
  }
}

/** A number that was asked for ranks above an equal default, because the default is lower in a small cell. */
function mostCopies(all: readonly Terms[], bound: keyof Replication): number | undefined {
  const rank = (terms: Terms): number =>
    copiesRank(replicationOf(terms, USUAL)[bound]) + (terms[bound] === undefined ? 0 : 0.5)
  return all.reduce((best, terms) => (rank(terms) > rank(best) ? terms : best))[bound]
}

function copiesRank(copies: number): number {
  return copies === EVERYWHERE ? 1000 : copies
}

function recordsOf(tree: Tree, cid: string) {
  const prefix = claimKey(cid, '')
  return [...entries(tree, { prefix })].map(([key, value]) => {
    const [revision, created, terms] = claimRecord.decode(value)
    return { revision, created, claim: { by: key.slice(prefix.length), ...terms } }
  })
}

/**
 * Returns the claims that are stored for a pin; most pins have none. The commands of version 1 know nothing of claims, so
 * they may leave records behind when they unpin. Those do not count for a later pin of the same CID.
 */
export function storedClaims(tree: Tree, { cid, created }: { cid: string; created: number }): Claim[] {
  return recordsOf(tree, cid).flatMap((record) => (record.created === created ? [record.claim] : []))
}

/** Tells whether the state has any record of a claim on this CID, including one that was left behind. */
export function hasClaimRecords(tree: Tree, cid: string): boolean {
  return entries(tree, { prefix: claimKey(cid, '') }).next().done !== true
}

/** Returns the index of the entry that last changed a pin or its claims, or null if the CID is not pinned. */
export function versionOfPin(tree: Tree, cid: string): number | null {
  const pin = readRecord(tree, KEY.pin(cid), pinRecord)
  return pin === undefined ? null : Math.max(pin.revision, ...recordsOf(tree, cid).map(({ revision }) => revision))
}

/** Yields the CIDs that have a stored claim that has expired by `now`. */
export function* withExpiredClaims(tree: Tree, now: number): Generator<string> {
  for (const [key] of entries(tree, { prefix: ENDS })) {
    if (Number(key.slice(ENDS.length, ENDS.length + TIME_DIGITS)) > now) return
    yield key.slice(ENDS.length + TIME_DIGITS + 1)
  }
}

/**
 * Checks changes of pins and their claims, and writes nothing yet.
 *
 * @returns a refusal, or a function that writes all of the changes
 */
export function preparePinChanges(draft: Draft, changes: readonly PinChange[]): Result | (() => Result) {
  const pinDraft = new PinDraft(draft)
  for (const [at, change] of changes.entries()) {
    if (change.pin !== null && change.pin.cid !== change.cid) return { ok: false, code: 'E_COMMAND_MALFORMED', at }
    if (versionOfPin(draft.tree, change.cid) !== change.was) return { ok: false, code: 'E_PIN_CHANGED', at }
    const refused = replacePin(draft.time, pinDraft, change)
    if (refused !== undefined) return { ...refused, at }
  }
  return () => {
    for (const { cid, claims } of changes) writeClaims(draft, cid, pinDraft.get(cid)?.created, claims)
    return pinDraft.settle()
  }
}

function replacePin(time: number, pinDraft: PinDraft, { cid, pin: spec }: PinChange) {
  const before = pinDraft.get(cid)
  if (spec === null) {
    pinDraft.remove(cid)
    return undefined
  }
  const { name = '', mode = 'recursive', min, max, metadata = {}, origins = [], priority = 0 } = spec
  const pin = {
    name,
    mode,
    min,
    max,
    metadata,
    origins,
    priority,
    expires: spec.expires ?? undefined,
    created: before?.created ?? Math.min(spec.created ?? time, time),
    owner: before?.owner ?? pinDraft.ownerOf(spec.owner),
    seats: before?.seats ?? [],
  }
  const preferred = (spec.allocations ?? []).flatMap((peerId) => pinDraft.currentSeat(peerId)?.seat ?? [])
  const refused = pinDraft.allot(cid, pin, preferred)
  if (refused === undefined || before === undefined) return refused
  // A cell that has shrunk must still be able to end a claim, so only a request for more copies is refused.
  if (copiesRank(replicationOf(pin, USUAL).min) > copiesRank(replicationOf(before, USUAL).min)) return refused
  pinDraft.put(cid, pin)
  return undefined
}

/** @param created - the pin's creation time, or undefined if it is being removed */
function writeClaims(draft: Draft, cid: string, created: number | undefined, claims: readonly Claim[]): void {
  const before = recordsOf(draft.tree, cid).map(({ claim }) => claim)
  for (const { by, expires } of before) {
    draft.delete(claimKey(cid, by))
    if (expires !== undefined) draft.delete(endKey(expires, cid))
  }
  if (created === undefined) return
  for (const { by, ...terms } of claims) draft.set(claimKey(cid, by), claimRecord, [draft.index, created, terms])
  const kept = new Map(claims.map(({ by, expires }) => [by, expires ?? Infinity]))
  const first = Math.min(...kept.values())
  if (first !== Infinity) draft.set(endKey(first, cid), counterRecord, 0)
}
