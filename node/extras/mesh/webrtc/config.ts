import { z } from 'zod'

export const section = z
  .strictObject({
    stun_port: z
      .int()
      .min(1024)
      .max(65_535)
      .exactOptional()
      .describe('UDP port on which a reachable node tells members their public address, such as 3478.'),
  })
  .prefault({})
  .describe('Direct connections between browsers and hidden nodes.')

export type WebRtcConfig = z.output<typeof section>
