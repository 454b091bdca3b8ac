import { z } from 'zod'
import { defineCommand, defineFeatureMap, pinCidSchema, peerIdSchema } from '../../../../consensus/cell-state/index.ts'
import { nameSchema, nameSet } from '../commands.ts'
import { agreedNames } from '../../pins/index.ts'
import { boxSchema } from '../../../mesh/cell/index.ts'

/** `k51…`; that of an RSA key is as long. */
const addressSchema = z.string().regex(/^k[0-9a-z]{40,80}$/)
const wholeSchema = z.int().min(0)
const LIMITS = { maxKeys: 1024, maxBytes: 1_048_576 }

/** `key` is the sealed key, if it was imported from elsewhere. */
const publicationSchema = z.strictObject({
  address: addressSchema,
  cid: pinCidSchema,
  sequence: wholeSchema,
  key: boxSchema.exactOptional(),
})
export type Publication = z.output<typeof publicationSchema>

/** What is to be published of names, by name. */
export const publications = defineFeatureMap<Publication>('name-published', publicationSchema, LIMITS)

/**
 * Publishes what a name stands for now. `above`: the highest sequence number that was seen of its key. The number is also
 * above the time, so that it does not go back in a cell that was restored from a backup.
 */
export const namePublish = defineCommand({
  type: 'name-publish',
  since: 4,
  schema: { name: nameSchema, address: addressSchema, above: wholeSchema, key: boxSchema.exactOptional() },
  grows: 1,
  apply(draft, { name, address, above, key }) {
    const cid = agreedNames.get(draft.tree, name)?.[0]?.[0]
    if (cid === undefined) return { ok: false, code: 'E_NAME_UNKNOWN' }
    const before = publications.get(draft.tree, name)
    const last = before?.sequence ?? 0
    if (before?.cid === cid && before.address === address && above <= last) return { ok: true }
    const sequence = Math.max(last, above, draft.time) + 1
    return publications.set(draft, name, { address, cid, sequence, ...(key !== undefined && { key }) })
  },
})

export const nameUnpublish = defineCommand({
  type: 'name-unpublish',
  since: 4,
  schema: { name: nameSchema },
  grows: 0,
  apply(draft, { name }) {
    if (publications.get(draft.tree, name) === undefined) return { ok: false, code: 'E_NAME_NOT_PUBLISHED' }
    publications.delete(draft, name)
    return { ok: true }
  },
})

/** `sequence` has 64 bits, which are more than a number holds. `seen`: when the record was last found, Unix ms. */
const importSchema = z.strictObject({
  address: addressSchema,
  cid: pinCidSchema,
  sequence: z.string().regex(/^[0-9]{1,20}$/),
  seen: wholeSchema,
})
export type Import = z.output<typeof importSchema>

/** Names that follow an IPNS name of others, by name; as long as they stand for what that gave them. */
export const imports = defineFeatureMap<Import>('name-imports', importSchema, LIMITS)

/** `was`: what the name must stand for now, null for nothing. A record older than the last changes nothing. */
export const nameImport = defineCommand({
  type: 'name-import',
  since: 4,
  schema: {
    name: nameSchema,
    ...importSchema.omit({ seen: true }).shape,
    by: peerIdSchema,
    was: pinCidSchema.nullable(),
  },
  grows: 2,
  apply(draft, { name, by, was, address, cid, sequence }) {
    if ((agreedNames.get(draft.tree, name)?.[0]?.[0] ?? null) !== was) return { ok: false, code: 'E_NAME_CHANGED' }
    const before = imports.get(draft.tree, name)
    if (before?.address === address && BigInt(sequence) < BigInt(before.sequence)) return { ok: true }
    const result = imports.set(draft, name, { address, cid, sequence, seen: draft.time })
    return result.ok ? nameSet.apply(draft, { name, cid, by }) : result
  },
})

export const nameImportEnd = defineCommand({
  type: 'name-import-end',
  since: 4,
  schema: { name: nameSchema },
  grows: 0,
  apply(draft, { name }) {
    imports.delete(draft, name)
    return { ok: true }
  },
})

/** Imported names whose records are also fetched from outside the mesh, with the address that they follow. */
export const outsideImports = defineFeatureMap('name-outside', addressSchema, LIMITS)

export const nameOutside = defineCommand({
  type: 'name-outside',
  since: 5,
  schema: { name: nameSchema, address: addressSchema.nullable() },
  grows: ({ address }) => (address === null ? 0 : 1),
  apply: (draft, { name, address }) =>
    address === null ? outsideImports.delete(draft, name) : outsideImports.set(draft, name, address),
})

export const IPNS_COMMANDS = [namePublish, nameUnpublish, nameImport, nameImportEnd, nameOutside]
