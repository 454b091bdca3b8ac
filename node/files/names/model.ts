/**
 * A name has numbered versions, and each version keeps its content. The cell agrees on these rows:
 *
 * - `history/NAME` is the name, with its rule for old versions.
 * - `version/NAME/NUMBER` is one version. The cell gives the numbers, and times never decide which is the newest.
 * - `version-claim/CID/…` is the same version as a claim on its pin (`pins/claims/version-claims.ts`).
 *
 * A name is *added* while only plain `add` has written it. It becomes *set* when others rely on it. Its newest version
 * then also stands in `agreedNames`, from where other cells can prove it, and a plain `add` no longer moves it.
 *
 * `version-commands.ts` changes the rows, and `guards.ts` decides whether an `add` may.
 */
import { createHash } from 'node:crypto'
import { z } from 'zod'
import {
  entries,
  get,
  MAX_VALUE_BYTES,
  peerIdSchema,
  pinCidSchema,
  termsSchema,
  type Tree,
} from '../../../consensus/cell-state/index.ts'
import { defineCodec } from '../../../protocols/shared/codec.ts'
import { cellSchema } from '../../../protocols/admission/names.ts'
import { agreedNames, descending } from '../pins/index.ts'

const whole = z.int().min(0)
const LAST_DATE = 8.64e15
/** The name of any file fits, also with the prefix that the migration may give it. */
export const MAX_NAME_CHARS = 300

/** The texts of a name together stay below the limit of a value. */
const text = z.string().refine((given) => Buffer.byteLength(given) <= 4 * MAX_NAME_CHARS, 'is too long')

/** A name keeps this many versions, or each version for this long after the next one. The newest always stays. */
export const keepSchema = z.union([z.strictObject({ versions: whole.min(1) }), z.strictObject({ ms: whole })])
export type Keep = z.output<typeof keepSchema>

export const nameSchema = z.strictObject({
  name: text.min(1),
  /** The index of the entry that has last changed the name. */
  revision: whole,
  /** The highest number that a version has had. */
  last: whole,
  count: whole,
  /** The sum of the versions' sizes. */
  bytes: z.number(),
  keep: keepSchema.exactOptional(),
  /** Where `add` has last read it. */
  source: z.strictObject({ node: peerIdSchema, path: text }).exactOptional(),
  /** A plain `add` has written it, so dropping its versions takes the right to pins even once it is set. */
  wasAdded: z.literal(true).exactOptional(),
  /** The limited member that has made every plain `add`, if one has. */
  claimant: z
    .string()
    .regex(/^[\x21-\x7e]{1,160}$/)
    .exactOptional(),
  /** The first version that has been public, while a public pin follows the name. */
  publicSince: whole.exactOptional(),
  /** The cells that are to keep the newest version, until the cell has recorded their copies. */
  keepers: z.array(cellSchema).max(16).exactOptional(),
  /** When the name next has copies to ask for or versions to drop, in Unix milliseconds. */
  dueAt: whole.exactOptional(),
})
export type Name = z.output<typeof nameSchema>

export const versionSchema = z.strictObject({
  number: whole,
  cid: pinCidSchema,
  /** The node that has received the request. */
  by: peerIdSchema,
  time: whole.max(LAST_DATE),
  bytes: whole.exactOptional(),
  files: whole.exactOptional(),
  /** The copies and the expiry. A CID that holds its content itself needs no pin, and has none. */
  terms: termsSchema.exactOptional(),
  /** It has been the newest version of a set name. */
  isSet: z.boolean(),
  claimant: nameSchema.shape.claimant,
})
export type Version = z.output<typeof versionSchema>

export const nameRecord = defineCodec('state name', MAX_VALUE_BYTES, nameSchema)
export const versionRecord = defineCodec('state version', MAX_VALUE_BYTES, versionSchema)
/** An entry of an index by time: a name, and the number of a version or 0. */
export const dueRecord = defineCodec('state due name', MAX_VALUE_BYTES, z.tuple([z.string(), whole]))

const MAX_ID_CHARS = 128
const KEPT_CHARS = 80

/** Spells a name for the keys of the state, which are short and ASCII. A set name is spelt as it is. */
export function idOf(name: string): string {
  const id = escaped(name)
  if (id.length <= MAX_ID_CHARS) return id
  return `${id.slice(0, KEPT_CHARS)}%%${createHash('sha256').update(name).digest('base64url')}`
}

const escaped = (name: string): string => encodeURIComponent(name.toWellFormed())
const ascending = (value: number): string => String(value).padStart(16, '0')

export const KEY = {
  name: (name: string) => `history/${idOf(name)}`,
  version: (name: string, number: number) => `version/${idOf(name)}/${descending(number)}`,
  expiry: (time: number, name: string, number: number) => `version-end/${ascending(time)}/${idOf(name)}/${number}`,
  due: (time: number, name: string) => `name-due/${ascending(time)}/${idOf(name)}`,
} as const

export function nameIn(tree: Tree, name: string): Name | undefined {
  const record = get(tree, KEY.name(name))
  return record && nameRecord.decode(record)
}

export function isSetName(tree: Tree, name: string): boolean {
  return idOf(name) === name && get(tree, agreedNames.keyOf(name)) !== undefined
}

export function versionIn(tree: Tree, name: string, number: number): Version | undefined {
  const record = get(tree, KEY.version(name, number))
  return record && versionRecord.decode(record)
}

/** Yields the versions of a name, the newest first. @param from - the highest number */
export function* versionsOf(tree: Tree, name: string, from = Number.MAX_SAFE_INTEGER): Generator<Version> {
  const range = { prefix: `version/${idOf(name)}/`, from: KEY.version(name, from) }
  for (const [, value] of entries(tree, range)) yield versionRecord.decode(value)
}

export function newestOf(tree: Tree, name: string): Version | undefined {
  return versionsOf(tree, name).next().value ?? undefined
}

/** Yields the names that begin with `start` in the order of their ids. */
export function* namesIn(tree: Tree, start = '', after?: string): Generator<Name> {
  const prefix = `history/${escaped(start).slice(0, KEPT_CHARS)}`
  for (const [, value] of entries(tree, { prefix, ...(after !== undefined && { from: `${KEY.name(after)}\0` }) })) {
    const row = nameRecord.decode(value)
    if (row.name.startsWith(start)) yield row
  }
}

export const DUE_NAMES = 'name-due/'

/** Yields the versions that have expired by `now`, or the names that have work due by then. */
export function* dueBy(tree: Tree, prefix: 'version-end/' | typeof DUE_NAMES, now: number) {
  for (const [key, value] of entries(tree, { prefix })) {
    if (Number(key.split('/')[1]) > now) return
    yield dueRecord.decode(value)
  }
}
