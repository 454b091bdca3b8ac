import { z } from 'zod'
import {
  defineCommand,
  defineFeatureMap,
  pinCidSchema,
  unpin,
  type Draft,
} from '../../../consensus/cell-state/index.ts'

/** A name of the own cell, or CELL/NAME. */
export const followedSchema = z.string().regex(/^([a-z0-9-]{1,32}\/)?[a-z0-9._-]{1,64}$/)

/**
 * The progress of a pin that follows a name. `held` is the version that is kept until the next is complete. `isOurs`
 * means that it was pinned for the name, and is unpinned with it. `next` is the version that is being pinned.
 */
export const followSchema = z.strictObject({ held: pinCidSchema, isOurs: z.boolean(), next: pinCidSchema.nullable() })
export type Follow = z.output<typeof followSchema>

export const MAX_FOLLOWS = 1024

/** By name. */
export const follows = defineFeatureMap<Follow>('name-pins', followSchema, {
  maxKeys: MAX_FOLLOWS,
  maxBytes: 1_048_576,
})

function pinnedFor({ held, isOurs, next }: Follow): (string | null)[] {
  return isOurs ? [held, next] : [next]
}

/** `was`: what is held now, null for nothing: the leader may have changed meanwhile. */
export const nameFollow = defineCommand({
  type: 'name-follow',
  since: 3,
  schema: { name: followedSchema, was: pinCidSchema.nullable().exactOptional(), ...followSchema.shape },
  grows: 1,
  apply(draft, { name, was, held, isOurs, next }) {
    const before = follows.get(draft.tree, name)
    if (was !== undefined && was !== (before?.held ?? null)) return { ok: false, code: 'E_NAME_CHANGED' }
    const result = follows.set(draft, name, { held, isOurs, next })
    if (result.ok && before !== undefined) release(draft, before)
    return result
  },
})

export const nameUnfollow = defineCommand({
  type: 'name-unfollow',
  since: 3,
  schema: { name: followedSchema },
  grows: 0,
  apply(draft, { name }) {
    const before = follows.get(draft.tree, name)
    if (before === undefined) return { ok: false, code: 'E_NAME_NOT_FOLLOWED' }
    follows.delete(draft, name)
    release(draft, before)
    return { ok: true }
  },
})

/** Unpins content that was pinned for a name, if no name needs it any more. */
function release(draft: Draft, before: Follow): void {
  const needed = [...follows.entries(draft.tree)].flatMap(([, { held, next }]) => [held, next])
  for (const cid of pinnedFor(before)) if (cid !== null && !needed.includes(cid)) unpin(draft, cid)
}

export const FOLLOW_COMMANDS = [nameFollow, nameUnfollow]
