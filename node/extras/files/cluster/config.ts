import { z } from 'zod'

export const section = z
  .strictObject({
    port: z
      .number()
      .int()
      .min(1)
      .max(65_535)
      .exactOptional()
      .describe('Port of this API, such as 9094; disabled by default. The host and TLS are those of `api`.'),
  })
  .prefault({})
  .describe('The REST API of IPFS Cluster.')

export type ClusterConfig = z.output<typeof section>
