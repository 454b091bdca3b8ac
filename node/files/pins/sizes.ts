import { CID } from 'multiformats/cid'
import type { LocalPins } from '../content/index.ts'
import type { PinDocument, PinStatusListDocument } from './schemas.ts'

/** A list does not wait longer for another holder, because it is of use without that holder's sizes. */
const HOLDER_WAIT_MS = 1500
/** This is longer, so that one silent holder does not cost the sizes that the others have told. */
const ALL_WAIT_MS = 2500

/**
 * Adds the size of each pin that some holder has whole, and the count of copies of those that have hosts. The holders are
 * asked only for such a count, or if this node lacks one of the pins.
 *
 * @param statuses - loads the status of the same page
 */
export async function withSizes(
  pins: readonly PinDocument[],
  local: Pick<LocalPins, 'get'>,
  hasHosts: boolean,
  statuses: (waitMs: number, signal: AbortSignal) => Promise<PinStatusListDocument>,
): Promise<PinDocument[]> {
  const held = await Promise.all(pins.map(({ cid }) => local.get(CID.parse(cid))))
  const sizes = new Map(held.flatMap((pin, at) => (pin?.state === 'pinned' ? [[pins[at]!.cid, pin.bytes]] : [])))
  const totals = new Map<string, Pick<PinDocument, 'total'>>()
  if (hasHosts || sizes.size < pins.length) {
    const others = await statuses(HOLDER_WAIT_MS, AbortSignal.timeout(ALL_WAIT_MS)).catch(() => undefined)
    for (const { cid, copies, total } of others?.statuses ?? []) {
      for (const { bytes } of copies) if (bytes !== undefined && !sizes.has(cid)) sizes.set(cid, bytes)
      if (total !== undefined) totals.set(cid, { total })
    }
  }
  return pins.map((pin) => ({ ...pin, ...totals.get(pin.cid), bytes: sizes.get(pin.cid) ?? null }))
}
