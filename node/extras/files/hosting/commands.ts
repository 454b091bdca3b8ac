import { z } from 'zod'
import { command } from '../../../../protocols/shared/advice.ts'
import {
  defineCommand,
  defineFeatureMap,
  isMemoryPin,
  MAX_GROWTH,
  pinChangeSchema,
  pinOf,
  preparePinChanges,
  type Draft,
  type FeatureMap,
  type Opening,
  type Result,
} from '../../../../consensus/cell-state/index.ts'
import type { ListOpenings } from '../../../base/host/audience.ts'
import {
  copies,
  holds,
  holdSchema,
  isFolder,
  openingOfCopy,
  reportSchema,
  wantedCopies,
  type Report,
} from '../../../files/pins/index.ts'

const count = z.int().min(0)
const text = z.string().max(512)

const tenantSchema = z.strictObject({
  spaceBytes: count,
  usedBytes: count,
  retainMs: count,
  /** When the host deletes everything, after `host rm`. */
  endsAt: count.nullable(),
  /** No released root ends before this time. */
  dueAt: count.nullable(),
  roots: count,
  /** Random marks. They change with every change, when a root is added, and when blocks may have become free. */
  revision: text,
  added: text,
  freed: text,
})
export type Tenant = z.output<typeof tenantSchema>

export type Hold = z.output<typeof holdSchema>

const headSchema = z.strictObject({ key: text, version: text, list: count, listHash: text, sequence: count, at: count })
export type Head = z.output<typeof headSchema>

/** The cells that this cell hosts, by name. */
export const tenants = defineFeatureMap('host-guests', tenantSchema, { maxKeys: 1024, maxBytes: 1_048_576 })
export { holds }
/** The key is `CELL/SUBJECT/TIME`, so the last head of a subject is its newest. */
export const heads = defineFeatureMap('host-heads', headSchema, { maxKeys: 32_768, maxBytes: 33_554_432 })

/** Changes a tenant, its roots, its heads and their pins in one compare-and-swap. The proposer applies the rules. */
export const tenantSet = defineCommand({
  type: 'host-guest-set',
  since: 6,
  schema: {
    cell: text,
    was: text.nullable(),
    guest: tenantSchema.nullable(),
    holds: z.array(z.tuple([text, holdSchema.nullable()])),
    heads: z.array(z.tuple([text, headSchema.nullable()])),
    pins: z.array(pinChangeSchema),
    isGrowing: z.boolean(),
  },
  grows: ({ isGrowing }) => (isGrowing ? MAX_GROWTH : 0),
  apply(draft, fields): Result {
    if ((tenants.get(draft.tree, fields.cell)?.revision ?? null) !== fields.was)
      return { ok: false, code: 'E_PIN_CHANGED' }
    const writePins = preparePinChanges(draft, fields.pins)
    if (typeof writePins !== 'function') return writePins
    const refusal =
      write(draft, tenants, [[fields.cell, fields.guest]]) ??
      write(draft, holds, fields.holds) ??
      write(draft, heads, fields.heads)
    if (refusal === undefined) return writePins()
    draft.discard()
    return refusal
  },
})

/** @returns the first refusal */
function write<V>(draft: Draft, map: FeatureMap<V>, entries: readonly [string, V | null][]): Result | undefined {
  for (const [key, value] of entries) {
    const result = value === null ? map.delete(draft, key) : map.set(draft, key, value)
    if (!result.ok) return result
  }
  return undefined
}

/** Asks for a copy, records a report on it, ends it, or forgets it after the host has been told. */
export const copySet = defineCommand({
  type: 'host-copy-set',
  since: 6,
  schema: { key: text, change: z.union([z.enum(['want', 'end', 'forget']), reportSchema]) },
  grows: ({ change }) => (change === 'want' ? 1 : 0),
  apply(draft, { key, change }): Result {
    const copy = copies.get(draft.tree, key)
    if (change === 'want' && copy?.isWanted !== true) {
      const report: Report = { state: 'fetching', message: '', since: draft.time, provenAt: null, fault: null }
      return copies.set(draft, key, { isWanted: true, created: draft.index, report })
    }
    if (copy === undefined || change === 'want') return { ok: true }
    if (change === 'forget') return copy.isWanted ? { ok: true } : copies.delete(draft, key)
    return copies.set(draft, key, change === 'end' ? { ...copy, isWanted: false } : { ...copy, report: change })
  },
})

/** The space that a cell gets when it first asks. The key is `mesh`, or a cell that `host rm` has excluded with 0. */
export const offers = defineFeatureMap('host-offers', count, { maxKeys: 1024, maxBytes: 131_072 })

export const offerSet = defineCommand({
  type: 'host-offer-set',
  since: 11,
  schema: { cell: z.string().max(32), spaceBytes: count },
  grows: 1,
  apply: (draft, { cell, spaceBytes }): Result => offers.set(draft, cell, spaceBytes),
})

export const COMMANDS = [tenantSet, copySet, offerSet]

/** The space of a tenant, or that which is offered to `mesh`. */
export const openingOfSpace = (cell: string): Opening => ({ kind: 'hosting', name: cell })

/** The copies of the cell's memory are left out: they are encrypted, and follow the settings of the memory. */
export const listOpenings: ListOpenings = function* (tree) {
  const offered = offers.entries(tree).flatMap(([cell, spaceBytes]) => (spaceBytes > 0 ? [cell] : []))
  const hosted = tenants.entries(tree).flatMap(([cell, { endsAt }]) => (endsAt === null ? [cell] : []))
  for (const cell of new Set([...offered, ...hosted]))
    yield { ...openingOfSpace(cell), audience: [cell], end: command('host rm', [cell]) }
  for (const { subject, host } of wantedCopies(tree)) {
    const [pin, folder] = [pinOf(tree, subject), isFolder(subject) && subject.slice('folder:'.length).slice(0, 12)]
    if (isMemoryPin(pin)) continue
    const end = folder
      ? command('folder hosts', [folder, '--with', ''])
      : command('pin add', [subject, '--without', host])
    yield { ...openingOfCopy(tree, subject, host), label: folder || (pin?.name ?? ''), audience: [host], end }
  }
}
