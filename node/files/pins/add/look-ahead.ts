import type { Asker } from '../../../base/http/caller.ts'
import type { PinService } from '../open.ts'
import type { PinStatusDocument } from '../schemas.ts'

const LOOKED_AHEAD = 64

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
  let last = -1
  return async (at) => {
    const [cid, isFirst] = [cids[at]!, at !== last]
    last = at
    if (isFirst && statusesOf !== undefined && cids.length > 1) {
      if (seen.get(cid)?.copies.every(({ status }) => status === 'pinned') !== true) {
        const statuses = await statusesOf(cids.slice(at, at + LOOKED_AHEAD), asker.signal)
        seen = new Map(statuses.map((status) => [status.cid, status]))
      }
      if (seen.has(cid)) return seen.get(cid)!
    }
    return operations.status(cid, { local: false }, asker)
  }
}
