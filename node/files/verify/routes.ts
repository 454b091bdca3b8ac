import { z } from 'zod'
import { defineRoute } from '../../base/http/route.ts'
import { cidPath, count } from '../../base/http/shapes.ts'

export const copyCheck = z
  .object({
    cell: z.string().max(64),
    node: z.string().max(128).describe('The name of the holder; empty if its cell has not named one'),
    state: z
      .enum(['checking', 'whole', 'repaired', 'damaged', 'incomplete', 'unchecked'])
      .describe('`checking` reports progress, and each copy ends with one row in another state'),
    blocks: count.describe('The blocks that were checked'),
    bytes: count,
    totalBlocks: count.describe('The blocks of the copy, as far as they are known'),
    faults: count.describe('The blocks that were damaged or missing'),
    repaired: count.describe('Those of them that were fetched again'),
    message: z.string().max(512).describe('Why the copy is not whole, or was not checked; may be empty'),
  })
  .meta({ id: 'CopyCheck' })
/** What one holder has found in its copy. */
export type CopyCheck = z.output<typeof copyCheck>

export const verifyCopies = defineRoute({
  method: 'POST',
  path: '/api/v1/copies/verify',
  policy: 'admin',
  action: 'pin.write',
  peers: { from: 'cell', waitMs: Infinity },
  waitsFor: 'the holders to check their copies',
  summary: 'Has every holder of a pin, also at other operators, hash its whole copy and repair it.',
  params: z.strictObject({ path: cidPath }),
  answers: { rows: copyCheck },
})
