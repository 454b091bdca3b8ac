import { z } from 'zod'
import {
  defineCommand,
  defineFeatureMap,
  pinCidSchema,
  noteShared,
  peerIdSchema,
} from '../../../consensus/cell-state/index.ts'

/** Also part of a key of the state: no letters that look alike, nothing to escape in a shell or a path. */
export const NAME = /^[a-z0-9][a-z0-9._-]{0,63}$/
/** The limit on versions of one name, including the newest. */
export const MAX_VERSIONS = 10

export const nameSchema = z.string().regex(NAME)

const LAST_DATE = 8.64e15
/** What a name stood for: its CID, the peer id of the node that was asked, and the time of the state, Unix ms. */
const versionSchema = z.tuple([pinCidSchema, peerIdSchema, z.int().min(0).max(LAST_DATE)])
export type Version = z.output<typeof versionSchema>
const versionsSchema = z.array(versionSchema).min(1).max(MAX_VERSIONS)
/** The newest first. */
export type Versions = readonly [Version, ...Version[]]

/** This limit is separate, because every release must apply the same one even if the limits for features change. */
export const MAX_BYTES = 33_554_432

/** By name. */
export const agreedNames = defineFeatureMap<Version[]>('names', versionsSchema, {
  maxKeys: 131_072,
  maxBytes: MAX_BYTES,
})

/** Earlier versions are kept until a quarter of the room is taken. The rest has room for 100 000 names. */
const MAX_BYTES_WITH_PAST = MAX_BYTES / 4

/**
 * `was`: the CID that the name must stand for now, null where it must stand for nothing. `past`: its versions as another
 * cell, or a backup, had them; they count where the name is new here and the newest of them is `cid`.
 */
export const nameSet = defineCommand({
  type: 'name-set',
  since: 3,
  schema: {
    name: nameSchema,
    cid: pinCidSchema,
    by: peerIdSchema,
    was: pinCidSchema.nullable().exactOptional(),
    past: versionsSchema.exactOptional(),
  },
  grows: 1,
  apply(draft, { name, cid, by, was, past = [] }) {
    const before = agreedNames.get(draft.tree, name)
    const now = before?.[0]?.[0] ?? null
    if (was !== undefined && was !== now) return { ok: false, code: 'E_NAME_CHANGED' }
    if (now === cid) return { ok: true }
    const isBroughtOver = before === undefined && past[0]?.[0] === cid
    const versions = isBroughtOver ? past : [[cid, by, draft.time] as Version, ...(before ?? [])]
    const hasRoom = agreedNames.use(draft.tree).bytes < MAX_BYTES_WITH_PAST
    const result = agreedNames.set(draft, name, versions.slice(0, hasRoom ? MAX_VERSIONS : 1))
    if (result.ok) noteShared(draft)
    return result
  },
})

export const nameRemove = defineCommand({
  type: 'name-remove',
  since: 3,
  schema: { name: nameSchema, was: pinCidSchema.exactOptional() },
  grows: 0,
  apply(draft, { name, was }) {
    const now = agreedNames.get(draft.tree, name)?.[0]?.[0]
    if (now === undefined) return { ok: false, code: 'E_NAME_UNKNOWN' }
    if (was !== undefined && was !== now) return { ok: false, code: 'E_NAME_CHANGED' }
    agreedNames.delete(draft, name)
    noteShared(draft)
    return { ok: true }
  },
})

export const NAME_COMMANDS = [nameSet, nameRemove]
