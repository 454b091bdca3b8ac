import { kairos } from '../../../../protocols/shared/advice.ts'
import { backoffMs } from '../../../../protocols/shared/backoff.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import { ownWork, type Asker } from '../../../base/http/caller.ts'
import { withoutClaims } from '../claims/claims.ts'
import { requireOwnersRights } from '../claims/owners.ts'
import { claimedPinOf } from '../documents.ts'
import type { PinDocument, PinRemoval, PinStatusDocument, PinUpdate } from '../schemas.ts'
import type { PinOperations } from '../types.ts'
import { isHeldEnough } from './release.ts'

const FIRST_LOOK_MS = 10
const LAST_LOOK_MS = 500
/** A wait ends when no holder has got a block for this long. */
const STALL_MS = 15_000

/**
 * Waits for as long as the holders of a pin make progress, by default until one of them has a whole copy.
 *
 * @returns undefined once it is held, and otherwise why it is not
 */
export async function waitForCopy(
  pins: Pick<PinOperations, 'status'>,
  cid: string,
  signal: AbortSignal,
  isHeld = ({ pinned }: PinStatusDocument): boolean => pinned > 0,
): Promise<string | undefined> {
  let [most, since] = [-1, 0]
  for (let looks = 0; ; looks++) {
    const status = await pins.status(cid, { local: false }, ownWork(signal))
    if (isHeld(status)) return undefined
    const done = status.copies.reduce((sum, { bytes, progress }) => sum + (bytes ?? progress?.bytes ?? 0), 0)
    if (done > most) [most, since] = [done, performance.now()]
    if (performance.now() - since > STALL_MS)
      return status.copies
        .filter((copy) => copy.status !== 'pinned')
        .map((copy) => `${copy.name} has no copy yet${copy.reason ? ` (${copy.reason.message})` : ''}`)
        .join('; ')
    await sleep(backoffMs(looks, FIRST_LOOK_MS, LAST_LOOK_MS), signal)
  }
}

/**
 * Ends a claim on `from` once `to` has its minimum of copies.
 *
 * @throws {CodedError} E_TIMEOUT, after which both stay pinned
 */
export async function releaseFor(
  pins: PinOperations,
  { from, to, ...which }: { from: string; to: string } & PinRemoval,
  asker: Asker,
): Promise<void> {
  const reason = await waitForCopy(pins, to, asker.signal, isHeldEnough)
  if (reason !== undefined)
    throw new CodedError('E_TIMEOUT', `${from} stays pinned, because the new version is not held: ${reason}`, {
      hint: `the new version is pinned too; when ${kairos(`pin status ${to}`)} shows its copies, run the command again`,
    })
  await pins.remove(from, asker, which)
}

/** Pins `to` as `from` is pinned. Unless `keep` is set, it then waits for the new copies and unpins `from`. */
export async function movePin(
  pins: PinOperations,
  [from, to, { keep, ...which }]: [from: string, to: string, options: PinUpdate],
  asker: Asker,
  onPinned?: (from: string, to: string) => Promise<void>,
): Promise<PinDocument> {
  const old = await pins.get(from, asker)
  const claimed = claimedPinOf(old)
  if (!keep) requireOwnersRights(asker.caller, [[old.cid, claimed, withoutClaims(claimed, which)]])
  const pin = await pins.update(old.cid, to, { ...which, keep: true }, asker)
  await onPinned?.(old.cid, pin.cid)
  if (!keep && pin.cid !== old.cid)
    await releaseFor(pins, { from: old.cid, to: pin.cid, ...which, dropsVersions: true }, asker)
  return pin
}
