// What an operator has decided. Its cell records that, so that every validator of the cell acts on it.
import { z } from 'zod'
import { defineCommand, defineFeatureMap } from '../../../../consensus/cell-state/index.ts'
import { MAX_MOTIONS, MAX_OPERATORS, MAX_TOTAL_WEIGHT } from '../../../../consensus/chain/limits.ts'
import { cellSchema } from '../../../../protocols/admission/names.ts'

const whole = z.int().min(0)
const KEPT_VOTES = 2 * MAX_MOTIONS

/** The cell's newest votes, by the id of the motion. */
export const cellVotes = defineFeatureMap('cell-votes', z.object({ yes: z.boolean(), at: whole }), {
  maxKeys: KEPT_VOTES,
  maxBytes: 128 * KEPT_VOTES,
})

/** The first vote stands, as it does on the chain. */
export const voteRecord = defineCommand({
  type: 'vote-record',
  since: 11,
  schema: { motion: z.string().regex(/^[0-9a-f]{64}$/), yes: z.boolean() },
  grows: 1,
  apply(draft, { motion, yes }) {
    if (cellVotes.get(draft.tree, motion) !== undefined) return { ok: true }
    const newestFirst = [...cellVotes.entries(draft.tree)].sort(([, a], [, b]) => b.at - a.at)
    for (const [id] of newestFirst.slice(KEPT_VOTES - 1)) cellVotes.delete(draft, id)
    return cellVotes.set(draft, motion, { yes, at: draft.time })
  },
})

const invitation = {
  /** The ticket's nonce in hexadecimal, and its end in Unix milliseconds. */
  nonce: z.string().regex(/^[0-9a-f]{32}$/),
  expires: whole,
  weight: whole.max(MAX_TOTAL_WEIGHT - 1),
}
export type Invitation = z.output<z.ZodObject<typeof invitation>>

/** The operators that this cell has invited and not moved yet, by their cells. */
export const invitations = defineFeatureMap('invited-operators', z.object(invitation), {
  maxKeys: MAX_OPERATORS,
  maxBytes: 128 * MAX_OPERATORS,
})

export const operatorInvite = defineCommand({
  type: 'operator-invite',
  since: 11,
  schema: { cell: cellSchema, ...invitation },
  grows: 1,
  apply: (draft, { cell, nonce, expires, weight }) => invitations.set(draft, cell, { nonce, expires, weight }),
})

/** The nonce keeps a late command from ending a newer invitation of the same cell. */
export const invitationEnd = defineCommand({
  type: 'operator-invite-end',
  since: 11,
  schema: { cell: cellSchema, nonce: invitation.nonce },
  grows: 0,
  apply: (draft, { cell, nonce }) =>
    invitations.get(draft.tree, cell)?.nonce === nonce ? invitations.delete(draft, cell) : { ok: true },
})
