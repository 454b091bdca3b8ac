import { z } from 'zod'

export const section = z
  .strictObject({
    enabled: z
      .boolean()
      .default(true)
      .describe('Whether this node runs jobs, and by default agents. It can submit both either way.'),
    slots: z
      .int()
      .min(1)
      .max(256)
      .exactOptional()
      .describe('Jobs at once; by default one less than the CPUs, up to 8.'),
    max_memory_mib: z.int().min(1).max(4096).default(1024).describe('The most memory that one job may ask for.'),
    idle_after_seconds: z.int().min(0).default(60).describe('Time without other work before idle jobs start.'),
    idle_below_percent: z.int().min(1).max(100).default(25).describe('CPU use of other programs that counts as idle.'),
    guest_seconds_per_day: z.int().min(0).max(86_400).default(0).describe('Time given to jobs of other operators.'),
  })
  .prefault({})
  .describe('Jobs on this node.')

export type JobsConfig = z.output<typeof section>
