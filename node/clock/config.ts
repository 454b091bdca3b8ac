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

/** The core opens the clock before features start, so it reads this section itself. */
export function clockConfigOf(config: object): z.output<typeof section> {
  return z.object({ clock: section }).parse(config).clock
}
