import { z } from 'zod'
import { MAX_SERIES } from '../../../../protocols/readings/series.ts'

const GIB = 2 ** 30
const size = (usual: number, description: string) => z.int().min(1024).default(usual).describe(description)

export const section = z
  .strictObject({
    hand_in_s: z
      .number()
      .min(1)
      .max(604_800)
      .default(3600)
      .describe('A site hands a reading to its cell after this time at the latest.'),
    backlog_bytes: size(4 * GIB, 'Room for the readings that this site has not handed in yet, at 16 bytes each.'),
    max_series: z
      .int()
      .min(1)
      .max(MAX_SERIES)
      .default(2000)
      .describe('The most series that one signal of this site can have.'),
    allowance_bytes: size(2 * GIB, 'Room that this full node allows the readings of each light site.'),
  })
  .prefault({})
  .describe('The kept readings of signals.')
export type ReadingsConfig = z.output<typeof section>
