import { z } from 'zod'
import { command } from '../../../protocols/shared/advice.ts'
import {
  defineCommand,
  MAX_GROWTH,
  pinChangeSchema,
  pinOf,
  preparePinChanges,
  type Result,
} from '../../../consensus/cell-state/index.ts'
import type { ListOpenings } from '../../base/host/audience.ts'
import { followedSchema, follows, followSchema, MAX_FOLLOWS, type Follow } from './follow-commands.ts'
import {
  current,
  marksSweep,
  openingOfMark,
  outsideReport,
  outsideSet,
  publicMarks,
  publicSet,
  publicTermsSet,
  uncheckedSet,
} from './marks/mark-commands.ts'

/** `was` is what the proposer saw. Null means that the name is not followed. */
const followChange = z.strictObject({ name: followedSchema, was: followSchema.nullable(), is: followSchema.nullable() })
export type FollowChange = z.output<typeof followChange>

/**
 * Replaces pins, their claims and the records of followed names in one compare-and-swap. The proposer applies the rules
 * of claims, so the rules can change without a new command.
 */
export const claimsSet = defineCommand({
  type: 'pin-claims-set',
  since: 5,
  schema: { pins: z.array(pinChangeSchema), follows: z.array(followChange) },
  // Claims must be able to end in a full state.
  grows: (fields) =>
    fields.pins.some(({ was, pin, claims }) => pin !== null && (was === null || claims.length > 1)) ||
    fields.follows.some(({ was }) => was === null)
      ? MAX_GROWTH
      : 0,
  apply(draft, fields): Result {
    const added = fields.follows.filter(({ was }) => was === null).length
    if (added > MAX_GROWTH) return { ok: false, code: 'E_COMMAND_MALFORMED' }
    if (fields.follows.some(({ name, was }) => !isSameFollow(follows.get(draft.tree, name) ?? null, was)))
      return { ok: false, code: 'E_PIN_CHANGED' }
    if (follows.use(draft.tree).keys + added > MAX_FOLLOWS) return { ok: false, code: 'E_FEATURE_FULL' }
    const write = preparePinChanges(draft, fields.pins)
    if (typeof write !== 'function') return write
    // The map cannot refuse now: there is room for the keys, and that many entries are under its limit of bytes.
    for (const { name, is } of fields.follows) {
      if (is === null) follows.delete(draft, name)
      else follows.set(draft, name, is)
    }
    return write()
  },
})

/** Does the same in a full state, if the state does not grow. `pin-claims-set` is refused there if two claims remain. */
export const claimsReduce = defineCommand({
  type: 'pin-claims-reduce',
  since: 6,
  schema: claimsSet.schema,
  grows: 0,
  apply(draft, fields): Result {
    const before = draft.size
    if (fields.follows.every(({ was }) => was !== null)) {
      const result = claimsSet.apply(draft, fields)
      if (draft.size <= before) return result
      draft.discard()
    }
    return { ok: false, code: 'E_STATE_FULL' }
  },
})

export function isSameFollow(one: Follow | null, other: Follow | null): boolean {
  return one?.held === other?.held && one?.next === other?.next && one?.isOurs === other?.isOurs
}

export const COMMANDS = [
  claimsSet,
  claimsReduce,
  publicSet,
  publicTermsSet,
  outsideSet,
  outsideReport,
  marksSweep,
  uncheckedSet,
]

export const listOpenings: ListOpenings = function* (tree) {
  for (const [key, mark] of publicMarks.entries(tree)) {
    if (current(tree, key, mark) === undefined) continue
    const isName = key.startsWith('@')
    const end = command('pin add', [key, ...(isName ? ['--follow'] : []), '--no-public'])
    yield { ...openingOfMark(key), label: isName ? '' : pinOf(tree, key)!.name, audience: ['public'], end }
  }
}
