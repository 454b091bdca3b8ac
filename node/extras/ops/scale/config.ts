import { z } from 'zod'

export const section = z
  .strictObject({
    requests_per_node: z
      .number()
      .positive()
      .exactOptional()
      .describe('Requests per second that one light node should serve. Setting it turns the recommendation on.'),
    on_collapse: z.int().min(0).max(9).default(0).describe('Further nodes while the mesh is phase-locked.'),
  })
  .prefault({})
  .describe('The recommended number of light nodes.')

export type ScaleConfig = z.output<typeof section>
