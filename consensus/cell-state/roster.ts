// Who belongs to a cell (adr/0002-one-roster.md). `rosterEntry` is the only reader, and `amendEntry` the only writer.
import { z } from 'zod'
import { defineCodec } from '../../protocols/shared/codec.ts'
import { LEFT } from './departure.ts'
import type { Draft } from './draft.ts'
import { noteShared } from './epochs.ts'
import { certificateSchema, whole } from './fields.ts'
import { MAX_CERTIFICATE_BYTES, MAX_VALUE_BYTES } from './limits.ts'
import { certificateOf, memberOf, revocationOf } from './readers.ts'
import { KEY, readRecord } from './records.ts'
import { entries, get, type Tree } from './tree.ts'

export const roleSchema = z.enum(['full', 'light', 'witness', 'relay'])
const RIGHTS = ['issue', 'found'] as const
export type Right = (typeof RIGHTS)[number]
const described = { name: z.string(), role: roleSchema, rights: z.array(z.enum(RIGHTS)) }

/** Nodes of other cells read entries too, so fields that a later release adds are ignored. */
export const entryRecord = defineCodec(
  'roster entry',
  MAX_VALUE_BYTES,
  z.object({
    ...described,
    sleeps: z.boolean(),
    status: z.enum(['active', 'left', 'revoked']),
    /** When the node got this status, in Unix milliseconds. It is 0 for an active founder. */
    since: whole,
    certificate: certificateSchema.exactOptional(),
  }),
)
export type RosterEntry = ReturnType<typeof entryRecord.decode>

/** `next` is the key from which certificates still lack their entries, or null if none does. */
export const progressRecord = defineCodec(
  'roster progress',
  MAX_VALUE_BYTES,
  z.strictObject({ cell: z.string(), next: z.string().nullable() }),
)

const certified = defineCodec('certified facts', MAX_CERTIFICATE_BYTES, z.object({ ...described, cell: z.string() }))

/** What the state of a cell does not say before the roster has started. */
export interface Origin {
  readonly cell: string
  readonly founders: readonly (Pick<RosterEntry, 'name' | 'role'> & { readonly peerId: string })[]
}

/** The key whose path in the attested state proves a node's entry. */
export const rosterKey = KEY.roster

/** Whether the cell stores its roster. Until then, `rosterEntry` derives each entry. */
export function hasRoster(tree: Tree): boolean {
  return get(tree, KEY.rosterProgress) !== undefined
}

export function isRosterWhole(tree: Tree): boolean {
  return readRecord(tree, KEY.rosterProgress, progressRecord)?.next === null
}

/** @returns undefined for a node that is not of this cell */
export function rosterEntry(tree: Tree, origin: Origin, peerId: string): RosterEntry | undefined {
  return readRecord(tree, KEY.roster(peerId), entryRecord) ?? derivedEntry(tree, origin, peerId)
}

/** @returns undefined until the cell stores the node's entry */
export function rosterName(tree: Tree, peerId: string): string | undefined {
  return readRecord(tree, KEY.roster(peerId), entryRecord)?.name
}

/** Lists all nodes of the cell, including those that have left or were revoked. */
export function* roster(tree: Tree, origin: Origin): Generator<RosterEntry & { readonly peerId: string }> {
  const peerIds = new Set(origin.founders.map(({ peerId }) => peerId))
  for (const prefix of [KEY.member(''), KEY.certificate(''), KEY.roster('')])
    for (const [key] of entries(tree, { prefix })) peerIds.add(key.slice(prefix.length))
  for (const peerId of peerIds) {
    const entry = rosterEntry(tree, origin, peerId)
    if (entry !== undefined) yield { peerId, ...entry }
  }
}

/** @returns the node whose entry may have changed with this key of the state */
export function memberChangedBy(key: string): string | undefined {
  return /^(?:roster|member|cert|revoked|sleeper|grant)\/(.+)/.exec(key)?.[1]
}

/** Whether a change of this key of the state can add a member, remove one or revoke a node. */
export function changesMembers(key: string): boolean {
  return key.startsWith(KEY.member('')) || key.startsWith(KEY.revocation(''))
}

/** @returns undefined for a certificate of another cell, and for bytes that are no certificate */
export function factsIn(certificate: Uint8Array, cell: string): Pick<RosterEntry, keyof typeof described> | undefined {
  try {
    const { cell: named, ...facts } = certified.decode(certificate)
    return named === cell ? facts : undefined
  } catch {
    return undefined
  }
}

/** Unites rights in one order, so that equal entries have equal bytes. */
export function united(...lists: (readonly Right[])[]): Right[] {
  return RIGHTS.filter((right) => lists.some((list) => list.includes(right)))
}

/** The founders have their entries from the first command on, so the origin needs none. */
export function storedOrigin(tree: Tree): Origin | undefined {
  const progress = readRecord(tree, KEY.rosterProgress, progressRecord)
  return progress && { cell: progress.cell, founders: [] }
}

/** Changes a node's entry. It does nothing before the roster has started, so released commands keep their effects. */
export function amendEntry(
  draft: Draft,
  peerId: string,
  change: (entry: RosterEntry, cell: string) => Partial<RosterEntry>,
): void {
  const origin = storedOrigin(draft.tree)
  const before = origin && rosterEntry(draft.tree, origin, peerId)
  if (origin === undefined || before === undefined) return
  const after = { ...before, ...change(before, origin.cell) }
  const bytes = entryRecord.encode(after.status === before.status ? after : { ...after, since: draft.time })
  if (Buffer.compare(bytes, get(draft.tree, KEY.roster(peerId)) ?? new Uint8Array()) === 0) return
  draft.setBytes(KEY.roster(peerId), bytes)
  noteShared(draft)
}

/** Computes an entry from the records that all releases write. */
function derivedEntry(tree: Tree, { cell, founders }: Origin, peerId: string): RosterEntry | undefined {
  const [member, committed] = [memberOf(tree, peerId), certificateOf(tree, peerId)]
  const ofCertificate = committed && factsIn(committed.certificate, cell)
  const founder = founders.find((one) => one.peerId === peerId)
  const ofGenesis = founder && { ...founder, rights: founder.role === 'full' ? RIGHTS : [] }
  // The first node of a later cell has its certificate from another cell, and a revocation deletes a certificate.
  const facts = ofGenesis ?? ofCertificate ?? (member && { name: '', role: 'full' as const, rights: [] })
  if (facts === undefined) return undefined
  const revocation = revocationOf(tree, peerId)
  const issued = committed?.issued ?? 0
  const hasLeft = member?.status === 'removed' && member.reason === LEFT && issued <= member.since
  return {
    name: facts.name,
    role: facts.role,
    rights: united(facts.rights, get(tree, KEY.grant(peerId)) === undefined ? [] : ['issue']),
    sleeps: get(tree, KEY.sleeper(peerId)) !== undefined,
    status: revocation === undefined ? (hasLeft ? 'left' : 'active') : 'revoked',
    since: revocation?.time ?? (hasLeft ? member.since : issued),
    ...(ofCertificate && { certificate: committed.certificate }),
  }
}
