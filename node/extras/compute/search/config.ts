import { z } from 'zod'

export const section = z
  .strictObject({
    max_passages: z
      .number()
      .int()
      .min(1)
      .default(200_000)
      .describe('The most passages in the index. A passage has up to 128 words, and each file has at least one.'),
    max_file_bytes: z
      .number()
      .int()
      .min(0)
      .max(67_108_864)
      .default(4_194_304)
      .describe('A larger file, or a document with more text, is found only by its name.'),
    max_document_bytes: z
      .number()
      .int()
      .min(0)
      .max(67_108_864)
      .default(33_554_432)
      .describe('A larger PDF or office document is found only by its name.'),
    fetch: z.boolean().default(true).describe('Whether to fetch the texts of pins that only other members hold.'),
    model: z
      .string()
      .min(1)
      .exactOptional()
      .describe('The embedding model; by default the cell’s oldest. `none` searches only words.'),
  })
  .prefault({})
  .describe('The search index of this node.')

export type SearchConfig = z.output<typeof section>
