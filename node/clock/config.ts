import { z } from 'zod'

export const section = z
  .strictObject({
    max_jump_s: z
      .number()
      .min(0)
      .default(604_800)
      .describe('The largest forward jump of the clock, downtime included, that needs no confirmation; 0 trusts any.'),
  })
  .prefault({})
  .describe('How far the node trusts the clock of its machine.')
