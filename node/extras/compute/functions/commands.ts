// The agreed state of functions.
import { z } from 'zod'
import { command } from '../../../../protocols/shared/advice.ts'
import {
  defineCommand,
  defineFeatureMap,
  MAX_FEATURE_BYTES,
  type Opening,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import { bytes } from '../../../../protocols/shared/fields.ts'
import type { ListOpenings } from '../../../base/host/audience.ts'
import { MAX_FUNCTIONS, MAX_KEPT_VERSIONS, MAX_PARTS, PART_BYTES, PARTS_AT_ONCE } from './limits.ts'

const OK = { ok: true } as const
const FULL = { ok: false, code: 'E_FUNCTION_FULL' } as const
const CHANGED = { ok: false, code: 'E_FUNCTION_CHANGED' } as const

const whole = z.int().min(0)
const name = z.string().regex(/^[a-z0-9-]{1,63}$/)
/** Names one upload. Two uploads of the same script are sealed differently, so they must not share their parts. */
const bundle = z.string().regex(/^[\w-]{1,64}$/)
const part = bytes(1, PART_BYTES)

/** `code` is the CID of the script, and `settings` is the JSON of `Settings`. */
const contents = {
  code: z.string().max(128),
  bundle,
  parts: whole.min(1).max(MAX_PARTS),
  settings: z.string().max(3500),
}
const version = z.strictObject({ ...contents, number: whole, time: whole })
export type Version = z.output<typeof version>

/** The version that each function serves. */
export const current = defineFeatureMap('functions', version, { maxKeys: MAX_FUNCTIONS, maxBytes: MAX_FEATURE_BYTES })
/** By `NAME/NUMBER`: the kept versions, including the current one. */
const versions = defineFeatureMap('function-versions', version, {
  maxKeys: MAX_FUNCTIONS * MAX_KEPT_VERSIONS,
  maxBytes: MAX_FEATURE_BYTES,
})
/** By `NAME/BUNDLE/NUMBER`: the time of the upload, and a part of the sealed script, variables and secrets. */
export const parts = defineFeatureMap('function-parts', z.tuple([whole, part]), {
  maxKeys: 32_768,
  maxBytes: MAX_FEATURE_BYTES,
})

/** The newest comes first. */
export function versionsOf(tree: Tree, of: string): Version[] {
  return Array.from(versions.entries(tree, undefined, `${of}/`), ([, one]) => one).sort((a, b) => b.number - a.number)
}

export const functionParts = defineCommand({
  type: 'function-parts',
  since: 6,
  schema: { name, bundle, from: whole.max(MAX_PARTS), parts: z.array(part).max(PARTS_AT_ONCE) },
  grows: PARTS_AT_ONCE,
  apply(draft, fields) {
    const keyOf = (at: number): string => `${fields.name}/${fields.bundle}/${fields.from + at}`
    if (fields.parts.every((one, at) => parts.set(draft, keyOf(at), [draft.time, one]).ok)) return OK
    draft.discard()
    return FULL
  },
})

/** `after` is the version whose settings the new one has taken over, or 0. */
export const functionDeploy = defineCommand({
  type: 'function-deploy',
  since: 6,
  schema: { name, after: whole, version: z.strictObject(contents) },
  grows: 2,
  apply(draft, { name: of, after, version: given }) {
    if ((current.get(draft.tree, of)?.number ?? 0) !== after) return CHANGED
    if ([...parts.keys(draft.tree, `${of}/${given.bundle}/`)].length !== given.parts) return CHANGED
    const next = { ...given, number: after + 1, time: draft.time }
    for (const { number } of versionsOf(draft.tree, of).slice(MAX_KEPT_VERSIONS - 1))
      versions.delete(draft, `${of}/${number}`)
    if (current.set(draft, of, next).ok && versions.set(draft, `${of}/${next.number}`, next).ok) return OK
    draft.discard()
    return FULL
  },
})

// These two do what `function-deploy` does. Release 0.8.0 proposed them for a version with assets or options.
const functionDeployAssets = defineCommand({ ...functionDeploy, type: 'function-deploy-assets', since: 7 })
const functionDeployOptions = defineCommand({ ...functionDeploy, type: 'function-deploy-options', since: 8 })

export const functionRemove = defineCommand({
  type: 'function-remove',
  since: 6,
  schema: { name },
  grows: 0,
  apply(draft, { name: of }) {
    if (current.get(draft.tree, of) === undefined) return { ok: false, code: 'E_FUNCTION_UNKNOWN' }
    for (const { number } of versionsOf(draft.tree, of)) versions.delete(draft, `${of}/${number}`)
    current.delete(draft, of)
    return OK
  },
})

/** Deletes a bundle unless a kept version uses it. */
export const functionForget = defineCommand({
  type: 'function-forget',
  since: 6,
  schema: { name, bundle },
  grows: 0,
  apply(draft, fields) {
    if (versionsOf(draft.tree, fields.name).some((one) => one.bundle === fields.bundle)) return OK
    for (const key of Array.from(parts.keys(draft.tree, `${fields.name}/${fields.bundle}/`))) parts.delete(draft, key)
    return OK
  },
})

export const COMMANDS = [
  functionParts,
  functionDeploy,
  functionDeployAssets,
  functionDeployOptions,
  functionRemove,
  functionForget,
]
export const SEALED_MAPS = [current, versions, parts]

export const openingOf = (of: string, { time }: Version): Opening => ({ kind: 'function', name: of, stamp: time })

export const listOpenings: ListOpenings = (tree) =>
  current
    .entries(tree)
    .map(([of, one]) => ({ ...openingOf(of, one), audience: ['public'], end: command('function rm', [of]) }))
