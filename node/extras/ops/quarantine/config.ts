import { z } from 'zod'

export const section = z
  .strictObject({
    enabled: z.boolean().default(true).describe('Whether this node, as the leader, quarantines members that flap.'),
    half_life_s: z.number().min(1).max(3600).default(900).describe('Time in which the points for flapping halve.'),
  })
  .prefault({})
  .describe('Quarantine of members that keep losing contact.')

export type QuarantineConfig = z.output<typeof section>
