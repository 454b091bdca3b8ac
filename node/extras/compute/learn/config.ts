import { z } from 'zod'

export const section = z
  .strictObject({
    encrypted_predictions: z.boolean().default(false).describe('Classify encrypted rows. This is experimental.'),
  })
  .prefault({})
  .describe('Learning (docs/extras/learning.md).')

export type LearnConfig = z.output<typeof section>
