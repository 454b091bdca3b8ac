import { z } from 'zod'
import { defineCommand, defineFeatureMap, requireVersion, type Tree } from '../../../../consensus/cell-state/index.ts'
import { bytes } from '../../../../protocols/shared/fields.ts'

export const NAME = /^[a-z0-9][a-z0-9._-]{0,63}$/
/** A kind and a prefix, such as `kv:orders/`. Characters other than printable ASCII are percent-encoded. */
const TARGET = /^(kv|reg|topic):[\x21-\x7e]{0,250}$/
export const MAX_VERSIONS = 50
export const MAX_BINDINGS_AT_ONCE = 16
export const MAX_PACKED_BYTES = 60_000
/** A value of a feature map holds at most 4 KiB. */
const PART_BYTES = 4000

const name = z.string().regex(NAME)
const cid = z.string().max(64)
const target = z.string().regex(TARGET)
export const compatibility = z.enum(['backward', 'forward', 'full', 'none'])

/** The CIDs of the versions of each schema, oldest first. */
export const subjects = defineFeatureMap(
  'schemas',
  z.strictObject({ compatibility, versions: z.array(cid).max(MAX_VERSIONS) }),
  { maxKeys: 1024, maxBytes: 4_194_304 },
)
/** The compressed text of each version, in parts under `NAME/CID/PART`. */
export const parts = defineFeatureMap('schema-parts', bytes(1, PART_BYTES), { maxKeys: 65_536, maxBytes: 16_777_216 })
/** The name of the schema for each target. */
export const bindings = defineFeatureMap('schema-bindings', name, { maxKeys: 1024, maxBytes: 524_288 })

/** Makes a version the newest. `was` is the newest version that the proposer checked it against. */
const defineAdd = (type: string, since: number) =>
  defineCommand({
    type,
    since,
    schema: {
      name,
      cid,
      was: cid.nullable(),
      compatibility,
      packed: bytes(1, MAX_PACKED_BYTES),
      bind: z.array(target).max(MAX_BINDINGS_AT_ONCE),
    },
    grows: 1 + MAX_PACKED_BYTES / PART_BYTES + MAX_BINDINGS_AT_ONCE,
    apply(draft, { name, cid, was, compatibility, packed, bind }) {
      const before = subjects.get(draft.tree, name)?.versions ?? []
      if ((before.at(-1) ?? null) !== was) return { ok: false, code: 'E_SCHEMA_CHANGED' }
      if (bind.some((one) => (bindings.get(draft.tree, one) ?? name) !== name))
        return { ok: false, code: 'E_SCHEMA_BOUND' }
      // A refusal does not undo earlier writes, so there must be room for all of them.
      const [used, bound] = [parts.use(draft.tree), bindings.use(draft.tree)]
      if (used.keys > 65_000 || used.bytes > 16_700_000 || bound.keys + bind.length > 1024)
        return { ok: false, code: 'E_FEATURE_FULL' }
      let result = subjects.set(draft, name, { compatibility, versions: was === cid ? before : [...before, cid] })
      for (let at = 0; result.ok && !before.includes(cid) && at < packed.length; at += PART_BYTES) {
        const key = `${name}/${cid}/${(at / PART_BYTES).toString(16)}`
        result = parts.set(draft, key, packed.subarray(at, at + PART_BYTES))
      }
      for (const one of bind) if (result.ok) result = bindings.set(draft, one, name)
      return result
    },
  })

export const schemaAdd = defineAdd('schema-add', 5)
/** Does what `schema-add` does. Only old logs have it. */
const schemaAddExtended = defineAdd('schema-add-extended', 6)

/** The number of a schema's dropped versions is kept among its parts, so that `schema-remove` deletes it too. */
const droppedKey = (name: string): string => `${name}/dropped`
export const droppedOf = (tree: Tree, name: string): number =>
  Number(new TextDecoder().decode(parts.get(tree, droppedKey(name))))

/** Adds a version in place of the oldest. The other versions keep their numbers. */
export const schemaAddDropping = defineCommand({
  ...schemaAdd,
  type: 'schema-add-dropping',
  since: 7,
  apply(draft, fields) {
    const { name } = fields
    const subject = subjects.get(draft.tree, name)
    if (subject?.versions.length !== MAX_VERSIONS) return { ok: false, code: 'E_SCHEMA_CHANGED' }
    const [oldest, ...versions] = subject.versions
    if (!versions.includes(oldest!))
      for (const key of Array.from(parts.keys(draft.tree, `${name}/${oldest}/`))) parts.delete(draft, key)
    subjects.set(draft, name, { ...subject, versions })
    const counted = parts.set(draft, droppedKey(name), new TextEncoder().encode(`${droppedOf(draft.tree, name) + 1}`))
    const result = counted.ok ? schemaAdd.apply(draft, fields) : counted
    if (result.ok) requireVersion(draft, 7)
    else draft.discard()
    return result
  },
})

export const schemaBind = defineCommand({
  type: 'schema-bind',
  since: 5,
  schema: { name, target },
  grows: 1,
  apply(draft, { name, target }) {
    if (subjects.get(draft.tree, name) === undefined) return { ok: false, code: 'E_SCHEMA_UNKNOWN' }
    if ((bindings.get(draft.tree, target) ?? name) !== name) return { ok: false, code: 'E_SCHEMA_BOUND' }
    return bindings.set(draft, target, name)
  },
})

export const schemaUnbind = defineCommand({
  type: 'schema-unbind',
  since: 5,
  schema: { name, target },
  grows: 0,
  apply: (draft, { name, target }) =>
    bindings.get(draft.tree, target) === name
      ? bindings.delete(draft, target)
      : { ok: false, code: 'E_SCHEMA_UNKNOWN' },
})

export const schemaRemove = defineCommand({
  type: 'schema-remove',
  since: 5,
  schema: { name },
  grows: 0,
  apply(draft, { name }) {
    if (subjects.get(draft.tree, name) === undefined) return { ok: false, code: 'E_SCHEMA_UNKNOWN' }
    for (const [, bound] of bindings.entries(draft.tree))
      if (bound === name) return { ok: false, code: 'E_SCHEMA_BOUND' }
    for (const key of Array.from(parts.keys(draft.tree, `${name}/`))) parts.delete(draft, key)
    return subjects.delete(draft, name)
  },
})

export const COMMANDS = [schemaAdd, schemaAddExtended, schemaAddDropping, schemaBind, schemaUnbind, schemaRemove]
