import { defineCommand } from './command-table.ts'
import type { Draft } from './draft.ts'
import { INITIAL_MAX_ENTRIES, MAX_ENTRIES } from './limits.ts'
import { requireVersion } from './needed-version.ts'
import { counterRecord } from './records.ts'

const LIMIT_KEY = 'meta/max-entries'
/** Room is left for the sessions, and for what removes or revokes a member. */
const RESERVE = 131_072

/** Raises the limit on entries. A node proposes it when the state has reached the initial limit. */
export const limitRaise = defineCommand({
  type: 'state-limit-raise',
  since: 6,
  schema: {},
  grows: 0,
  apply(draft) {
    draft.set(LIMIT_KEY, counterRecord, MAX_ENTRIES)
    requireVersion(draft, 6)
    return { ok: true }
  },
})

/** Whether commands that add entries must be refused. */
export function isFull(draft: Draft): boolean {
  const needed = draft.size + RESERVE
  return needed >= INITIAL_MAX_ENTRIES && needed >= (draft.get(LIMIT_KEY, counterRecord) ?? 0)
}
