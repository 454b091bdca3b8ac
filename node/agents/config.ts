import { z } from 'zod'

export const section = z
  .strictObject({ enabled: z.boolean().default(true).describe('Whether this node runs agents.') })
  .prefault({})
  .describe('Agents and collectives.')
