import type { Asker } from '../../../base/http/caller.ts'
import type { PinService } from '../open.ts'
import type { PinStatusDocument } from '../schemas.ts'

const LOOKED_AHEAD = 64

const isWhole = ({ copies }: PinStatusDocument): boolean => copies.every(({ status }) => status === 'pinned')

/**
 * Returns the status of each of many pins that are waited for in their order. The first look at a pin also asks the
 * holders about the next pins, so those that are whole by then need no request of their own.
 */
export function lookingAhead(
  { operations, statusesOf }: Pick<PinService, 'operations' | 'statusesOf'>,
  cids: readonly string[],
  asker: Asker,
): (at: number) => Promise<PinStatusDocument> {
  let seen = new Map<string, PinStatusDocument>()
  let [last, isUseful] = [-1, true]
  return async (at) => {
    const [cid, isFirst] = [cids[at]!, at !== last]
    last = at
    if (isFirst && statusesOf !== undefined && cids.length > 1) {
      const known = seen.get(cid)
      if (known !== undefined && isWhole(known)) return known
      if (known === undefined || isUseful) {
        const statuses = await statusesOf(cids.slice(at, at + LOOKED_AHEAD), asker.signal)
        seen = new Map(statuses.map((status) => [status.cid, status]))
        // While a holder is away, no pin becomes whole.
        isUseful = known === undefined || statuses.some(isWhole)
        if (seen.has(cid)) return seen.get(cid)!
      }
    }
    return operations.status(cid, { local: false }, asker)
  }
}
