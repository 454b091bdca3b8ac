import { z } from 'zod'
import { command } from '../../../../../protocols/shared/advice.ts'
import {
  defineCommand,
  defineFeatureMap,
  MAX_GROWTH,
  MAX_PINS_AT_ONCE,
  peerIdSchema,
  pinChangeSchema,
  pinCidSchema,
  preparePinChanges,
  requireVersion,
  rosterEntry,
  type Opening,
  type Result,
} from '../../../../../consensus/cell-state/index.ts'
import { bytes } from '../../../../../protocols/shared/fields.ts'
import type { ListOpenings } from '../../../../base/host/audience.ts'

const whole = z.int().min(0)
const peers = z.array(peerIdSchema).max(64)

const folderSchema = z.strictObject({
  version: pinCidSchema,
  /** When the version was committed, in Unix milliseconds. */
  at: whole,
  /** The number of the newest root. */
  last: whole,
  /** The chain that the next delta continues. `first` is the number of its first root. */
  chain: z.strictObject({ first: whole, tip: pinCidSchema, blocks: whole, deltas: whole }).nullable(),
  /** `version` is the newest that the host has whole. */
  hosts: z.array(z.strictObject({ host: z.string().max(64), version: pinCidSchema.nullable() })).max(8),
  isRemoved: z.boolean(),
})
export type Folder = z.output<typeof folderSchema>

const rolesSchema = z.strictObject({ owner: peers, writer: peers, reader: peers })
export type Roles = z.output<typeof rolesSchema>

/** A pin that the folder claims. `chain` is null for a checkpoint. `at` is when it was claimed. */
const rootSchema = z.strictObject({ cid: pinCidSchema, chain: whole.nullable(), at: whole })
export type Root = z.output<typeof rootSchema>

export const folders = defineFeatureMap('folders', folderSchema.extend({ revision: whole }), {
  maxKeys: 256,
  maxBytes: 1_048_576,
})
/** A copy of each folder's newest access list, so that a request can be checked without reading a block. */
export const folderRoles = defineFeatureMap('folder-roles', rolesSchema, { maxKeys: 256, maxBytes: 2_097_152 })
export const folderRoots = defineFeatureMap('folder-roots', rootSchema, { maxKeys: 131_072, maxBytes: 33_554_432 })

const retentionSchema = z.strictObject({
  /** A version can be restored for at least this long, or until the history is thinned. */
  keepMs: whole,
  /** Beyond this age only the daily checkpoints are kept. */
  thinAfterMs: whole,
})
export type Retention = z.output<typeof retentionSchema>
/** A folder without an entry keeps every version for 30 days. */
export const folderRetention = defineFeatureMap('folder-retention', retentionSchema, { maxKeys: 256, maxBytes: 65_536 })

const folderId = z.string().regex(/^[0-9a-f]{64}$/)

export const rootKey = (id: string, number: number): string => `${id}/${String(number).padStart(16, '0')}`

/**
 * Changes a folder's head, its roots and their pins in one compare-and-swap. `was` is the revision that the proposer saw.
 * The proposer applies the rules, so they can change without a new command.
 */
export const folderChange = defineCommand({
  type: 'folder-change',
  since: 6,
  schema: {
    folderId,
    was: whole.nullable(),
    folder: folderSchema.nullable(),
    roles: rolesSchema.nullable(),
    roots: z.array(z.tuple([whole, rootSchema.nullable()])).max(MAX_PINS_AT_ONCE),
    pins: z.array(pinChangeSchema).max(MAX_PINS_AT_ONCE),
  },
  grows: ({ was, roots }) => (was === null || roots.some(([, root]) => root !== null) ? MAX_GROWTH : 0),
  apply(draft, { folderId: id, was, folder, roles, roots, pins }): Result {
    if ((folders.get(draft.tree, id)?.revision ?? null) !== was) return { ok: false, code: 'E_PIN_CHANGED' }
    const writePins = preparePinChanges(draft, pins)
    if (typeof writePins !== 'function') return writePins
    const results = [
      ...(folder === null
        ? [folders.delete(draft, id), folderRoles.delete(draft, id), folderRetention.delete(draft, id)]
        : [folders.set(draft, id, { ...folder, revision: draft.index })]),
      ...(folder === null || roles === null ? [] : [folderRoles.set(draft, id, roles)]),
      ...roots.map(([number, root]) =>
        root === null
          ? folderRoots.delete(draft, rootKey(id, number))
          : folderRoots.set(draft, rootKey(id, number), root),
      ),
    ]
    const refused = results.find((result) => !result.ok)
    if (refused !== undefined) {
      draft.discard()
      return refused
    }
    requireVersion(draft, 6)
    return writePins()
  },
})

/** It also raises the folder's revision, so a release that was planned under the old retention is refused. */
export const folderKeep = defineCommand({
  type: 'folder-keep',
  since: 7,
  schema: { folderId, retention: retentionSchema },
  grows: 1,
  apply(draft, { folderId: id, retention }): Result {
    const folder = folders.get(draft.tree, id)
    if (folder === undefined) return { ok: false, code: 'E_FOLDER_UNKNOWN' }
    const results = [
      folderRetention.set(draft, id, retention),
      folders.set(draft, id, { ...folder, revision: draft.index }),
    ]
    const refused = results.find((result) => !result.ok)
    if (refused === undefined) requireVersion(draft, 7)
    else draft.discard()
    return refused ?? { ok: true }
  },
})

const linkSchema = z.strictObject({
  folder: folderId,
  /** The pin that holds the manifest and the pieces. */
  root: pinCidSchema,
  /** The file's path and size, encrypted to the folder's key. */
  label: bytes(0, 1280),
  /** The owner that made the link, and its cell. */
  by: peerIdSchema,
  cell: z.string().max(64),
  created: whole,
  expires: whole,
})
const agreedLink = linkSchema.extend({ index: whole })
export type Link = z.output<typeof agreedLink>

export const MAX_FOLDER_LINKS = 100
export const MAX_CELL_LINKS = 1024
/** The links to files, by the CID of their manifests. */
export const folderLinks = defineFeatureMap('folder-links', agreedLink, {
  maxKeys: MAX_CELL_LINKS,
  maxBytes: 2_097_152,
})

/** Adds a link together with the claim on its root, or removes both. */
export const folderLink = defineCommand({
  type: 'folder-link',
  since: 7,
  schema: { cid: pinCidSchema, link: linkSchema.nullable(), pins: z.array(pinChangeSchema).max(1) },
  grows: ({ link }) => (link === null ? 0 : MAX_GROWTH),
  apply(draft, { cid, link, pins }): Result {
    if (link !== null) {
      if (folders.get(draft.tree, link.folder)?.isRemoved !== false) return { ok: false, code: 'E_FOLDER_UNKNOWN' }
      if (folderLinks.get(draft.tree, cid) !== undefined) return { ok: false, code: 'E_PIN_CHANGED' }
      const others = [...folderLinks.entries(draft.tree)].filter(([, { folder }]) => folder === link.folder)
      if (others.length >= MAX_FOLDER_LINKS) return { ok: false, code: 'E_FEATURE_FULL' }
    }
    const writePins = preparePinChanges(draft, pins)
    if (typeof writePins !== 'function') return writePins
    const result =
      link === null ? folderLinks.delete(draft, cid) : folderLinks.set(draft, cid, { ...link, index: draft.index })
    if (!result.ok) return result
    requireVersion(draft, 7)
    return writePins()
  },
})

export const COMMANDS = [folderChange, folderKeep, folderLink]

export const openingOf = (id: string): Opening => ({ kind: 'folder', name: id })

/** The nodes of the cell are confirmed one by one, so a folder is listed only for its other devices and keys. */
export const listOpenings: ListOpenings = function* (tree, origin) {
  for (const [id, roles] of folderRoles.entries(tree)) {
    const others = Object.values(roles)
      .flat()
      .filter((peerId) => rosterEntry(tree, origin, peerId) === undefined)
    if (others.length > 0 && folders.get(tree, id)?.isRemoved === false)
      yield { ...openingOf(id), audience: ['its devices'], end: command('folder unshare', [id.slice(0, 12), 'NODE']) }
  }
}
