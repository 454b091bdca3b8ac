// The commands of earlier releases, which write values without numbers (`migration/values.ts`).
import { z } from 'zod'
import { defineCommand, pinCidSchema, noteShared, peerIdSchema } from '../../../consensus/cell-state/index.ts'
import { agreedNames, MAX_LISTED, MAX_NAMES_BYTES, nameValuesSchema, type NameValue } from '../pins/index.ts'

/** Also part of a key of the state: no letters that look alike, nothing to escape in a shell or a path. */
export const NAME = /^[a-z0-9][a-z0-9._-]{0,63}$/
export const nameSchema = z.string().regex(NAME)

/** The newest first. */
export type Values = readonly [NameValue, ...NameValue[]]

/** Earlier versions are kept until a quarter of the room is taken. The rest has room for 100 000 names. */
const MAX_BYTES_WITH_PAST = MAX_NAMES_BYTES / 4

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
    past: nameValuesSchema.exactOptional(),
  },
  grows: 1,
  apply(draft, { name, cid, by, was, past = [] }) {
    const before = agreedNames.get(draft.tree, name)
    const now = before?.[0]?.[0] ?? null
    if (was !== undefined && was !== now) return { ok: false, code: 'E_NAME_CHANGED' }
    if (now === cid) return { ok: true }
    const isBroughtOver = before === undefined && past[0]?.[0] === cid
    const versions = isBroughtOver ? past : [[cid, by, draft.time] as NameValue, ...(before ?? [])]
    const hasRoom = agreedNames.use(draft.tree).bytes < MAX_BYTES_WITH_PAST
    const result = agreedNames.set(draft, name, versions.slice(0, hasRoom ? MAX_LISTED : 1))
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
