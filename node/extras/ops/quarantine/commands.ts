import { z } from 'zod'
import { defineCommand, peerIdSchema, quarantines, seats } from '../../../../consensus/cell-state/index.ts'

/** Four times the longest half-life. */
const MAX_QUARANTINE_MS = 14_400_000

/** Begins a quarantine, or moves its end. */
export const quarantineSet = defineCommand({
  type: 'quarantine-set',
  since: 5,
  schema: { peerId: peerIdSchema, forMs: z.int().min(1).max(MAX_QUARANTINE_MS) },
  grows: 1,
  apply(draft, { peerId, forMs }) {
    const standing = seats(draft.tree).map((seat) => seat.peerId)
    if (!standing.includes(peerId)) return { ok: false, code: 'E_MEMBER_UNKNOWN' }
    const others = standing.filter((one) => one !== peerId && quarantines.get(draft.tree, one) !== undefined)
    if (3 * (others.length + 1) > standing.length) return { ok: false, code: 'E_QUARANTINE_FULL' }
    const since = quarantines.get(draft.tree, peerId)?.since ?? draft.time
    return quarantines.set(draft, peerId, { since, until: draft.time + forMs })
  },
})

export const quarantineEnd = defineCommand({
  type: 'quarantine-end',
  since: 5,
  schema: { peerId: peerIdSchema },
  grows: 0,
  apply: (draft, { peerId }) => quarantines.delete(draft, peerId),
})

export const COMMANDS = [quarantineSet, quarantineEnd]
