import { z } from 'zod'
import { isoTime } from '../../base/http/shapes.ts'

// The status of a pin's copies at other operators (docs/extras/hosting.md).

export const cellName = z.string().regex(/^[a-z0-9][a-z0-9-]{0,31}$/, 'give the name of a cell, such as beta')

export const hostedCopy = z
  .object({
    host: z.string().describe('The cell that keeps the copy'),
    state: z.enum(['fetching', 'held', 'full', 'refused', 'unreachable', 'failed']),
    message: z.string().describe('Why the copy is not held; may be empty'),
    since: isoTime,
    proven: isoTime.nullable().describe('When the copy last passed an audit'),
    fault: z
      .object({ at: isoTime, message: z.string() })
      .nullable()
      .describe('When the host last lost, altered or rolled back something, even if that is mended'),
  })
  .meta({ id: 'HostedCopy' })
export type HostedCopy = z.output<typeof hostedCopy>

export const copyTotal = z
  .object({
    held: z.int().min(0).describe('The whole copies'),
    planned: z.int().min(0).describe('The copies that are to exist'),
    at: z.array(z.string().max(128)).max(80).describe('The nodes, and then the other cells, that have a whole copy'),
  })
  .meta({ id: 'CopyTotal' })
/** All copies of a pin, in its cell and at other operators. */
export type CopyTotal = z.output<typeof copyTotal>

/** What a host says of a pin that it keeps for a tenant. */
export const ofTenant = {
  uncounted: z
    .string()
    .exactOptional()
    .describe('The tenant that has not told its count, so that only the copies of this cell are counted'),
  released: z
    .object({ by: z.string(), until: isoTime })
    .exactOptional()
    .describe('Present if the pin stays only for the retention time, because its tenant has released it'),
}
