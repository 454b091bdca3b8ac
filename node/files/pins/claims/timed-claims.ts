import type { WallClock } from '../../../base/host/wall-clock.ts'
import { editClaims, type Proposer } from './claim-writer.ts'
import { described, withAtLeast, type ClaimedPin } from './claims.ts'

export const CLAIM_DEADLINES = 'claim'

/** The beginning of a claim's period. */
interface Period {
  start: number
  /** Call this once the claim is stored. If the clock was unconfirmed, the period begins again when the unconfirmed span ends. */
  note(cid: string, expires: number | null | undefined): Promise<void>
}

export function beginPeriod({ isUnconfirmed, latest, deadlines }: WallClock): Period {
  const start = latest()
  return {
    start,
    async note(key, deadline) {
      if (isUnconfirmed && typeof deadline === 'number')
        await deadlines.note(CLAIM_DEADLINES, { key, deadline, periodMs: deadline - start })
    },
  }
}

/** @returns the same pin if none of its claims expires at `from` */
export function withMovedExpiry(pin: ClaimedPin | undefined, from: number, to: number): ClaimedPin | undefined {
  if (!pin?.claims.some(({ expires }) => expires === from)) return pin
  return { ...pin, claims: pin.claims.map((claim) => (claim.expires === from ? { ...claim, expires: to } : claim)) }
}

/** Moves the expiry of the agreed claims that this node made while its clock was unconfirmed. */
export async function restartClaims(proposer: Proposer, { deadlines }: WallClock): Promise<void> {
  if (!deadlines.areDue(CLAIM_DEADLINES)) return
  await proposer.cell.read()
  await deadlines.restart(CLAIM_DEADLINES, ({ key, deadline }, to) =>
    editClaims(proposer, (edit) => {
      const pin = edit.get(key)
      const moved = withMovedExpiry(pin, deadline, to)
      if (moved !== pin) edit.put(key, moved)
    }),
  )
}

/** Claims content for a feature until a time. Other claims on the same content, and its name, stay as they are. */
export async function claimUntil(
  proposer: Proposer,
  cids: readonly string[],
  { by, name, expires, period }: { by: string; name: string; expires: number; period?: Period },
): Promise<void> {
  await editClaims(proposer, (edit) => {
    for (const cid of cids) {
      const pin = edit.get(cid) ?? described(undefined, { name }, by)
      edit.put(cid, withAtLeast(pin, by, { mode: 'recursive', expires }))
    }
  })
  for (const cid of cids) await period?.note(cid, expires)
}
