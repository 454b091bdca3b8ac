import { z } from 'zod'

export const section = z
  .strictObject({
    enabled: z.boolean().exactOptional().describe('Whether this node serves functions; by default if it runs agents.'),
  })
  .prefault({})
  .describe('Functions that answer HTTP requests.')
