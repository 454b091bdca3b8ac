import { z } from 'zod'
import { MAX_QUOTA_BYTES, MAX_STORE_BYTES } from '../../../../consensus/kv/index.ts'

export const section = z
  .strictObject({
    quota_bytes: z
      .int()
      .min(0)
      .max(MAX_QUOTA_BYTES)
      .default(MAX_STORE_BYTES)
      .describe('The size of the keys and values beyond which this node refuses puts. Set it alike on all full nodes.'),
  })
  .prefault({})
  .describe('The key store of the cell.')

export type KeysConfig = z.output<typeof section>
