import { z } from 'zod'
import { kairos } from '../../../../protocols/shared/advice.ts'

export const section = z
  .strictObject({
    enabled: z
      .boolean()
      .default(false)
      .describe(`Allow ${kairos('chaos')}. It is read only at the start.`),
  })
  .prefault({})
  .describe('Faults for rehearsals.')
