// What other cells may read of a set name. Each of them reads the newest version, and those since its share began.
import { z } from 'zod'
import {
  defineFeatureMap,
  entries,
  MAX_VALUE_BYTES,
  peerIdSchema,
  pinCidSchema,
  type Draft,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import { includesCell, joinAudiences, PRIVATE, type Audience } from '../../../base/host/audience.ts'
import { shareOf } from '../../../mesh/shares/index.ts'

const LAST_DATE = 8.64e15
/** The limit on the entries of one name in `agreedNames`. */
export const MAX_LISTED = 10
/** This limit is separate, because every release must apply the same one even if the limits for features change. */
export const MAX_NAMES_BYTES = 33_554_432

/** A CID, the peer id of the node that was asked, and the time of the state in Unix milliseconds. */
const valueSchema = z.tuple([pinCidSchema, peerIdSchema, z.int().min(0).max(LAST_DATE)])
export type NameValue = z.output<typeof valueSchema>
export const nameValuesSchema = z.array(valueSchema).min(1).max(MAX_LISTED)

/** The values of set names that a proof shows, the newest first. A name with numbered versions has only its newest here. */
export const agreedNames = defineFeatureMap<NameValue[]>('names', nameValuesSchema, {
  maxKeys: 131_072,
  maxBytes: MAX_NAMES_BYTES,
})

export function newestOfSet(tree: Tree, name: string): string | undefined {
  return agreedNames.get(tree, name)?.[0]?.[0]
}

const firstRecord = defineCodec('state first version', MAX_VALUE_BYTES, z.int())
const prefixOf = (name: string): string => `first-version/${name}/`

/** Returns the number of the first version of each reader, which is a cell or `mesh`. */
export function firstVersions(tree: Tree, name: string): Map<string, number> {
  const prefix = prefixOf(name)
  return new Map(entries(tree, { prefix }).map(([key, value]) => [key.slice(prefix.length), firstRecord.decode(value)]))
}

/** @returns Infinity for a cell that may read only the newest version */
export function firstVersionOf(firsts: ReadonlyMap<string, number>, cell: string): number {
  return Math.min(firsts.get(cell) ?? Infinity, firsts.get('mesh') ?? Infinity)
}

export function writeFirstVersions(draft: Draft, name: string, firsts: ReadonlyMap<string, number>): void {
  const before = firstVersions(draft.tree, name)
  for (const cell of before.keys()) if (!firsts.has(cell)) draft.delete(prefixOf(name) + cell)
  for (const [cell, number] of firsts)
    if (before.get(cell) !== number) draft.set(prefixOf(name) + cell, firstRecord, number)
}

/** Returns the cells that may read some content by the share of a name. @param number - its newest version with that content */
export function readersOfVersion(tree: Tree, name: string, cid: string, number = 0): Audience {
  const audience = shareOf(tree, 'name', name)?.audience ?? PRIVATE
  if (audience.length === 0 || newestOfSet(tree, name) === cid) return audience
  const since = [...firstVersions(tree, name)].flatMap(([cell, first]) => (first <= number ? cell : []))
  // The cells that are left of an audience of `mesh` keep their versions.
  return since.includes('mesh') ? audience : joinAudiences(since.filter((cell) => includesCell(audience, cell)))
}
