import { z } from 'zod'
import { ALL_RESOURCES, type OtherNeed } from '../../base/http/rights.ts'
import { MAX_CELLS } from './commands.ts'

/** The parameter `share` of every route that can share something. It becomes the flag `--share`. */
export const shareParam = z
  .array(z.string().min(1).max(64))
  .min(1)
  .max(MAX_CELLS)
  .exactOptional()
  .describe('The other cells that may read it: their names, `mesh` for all, or `none`')

/** The right that a token needs to give that parameter. */
export function shareRights({ share }: { share?: unknown }): OtherNeed[] {
  return share === undefined ? [] : [{ action: 'share.write', resource: ALL_RESOURCES }]
}
