import { z } from 'zod'
import { addSignal } from './routes.ts'

const source = z.object({
  series: z.string(),
  field: z.string().exactOptional(),
  device: z.string().exactOptional(),
  channel: z.string().exactOptional(),
  doubtful: z.record(z.string(), z.union([z.string(), z.number()])).exactOptional(),
  idNumbers: z.enum(['devices', 'messages']).exactOptional(),
})

/** A stored signal as a successor takes it. It stays bound to its sensor, and drops what concerns the old session at a broker. */
export const exportedSignal = z.object({
  settings: addSignal.params.omit({ share: true }),
  secretHash: z.hex().length(64).exactOptional(),
  nonce: z.hex().max(64).exactOptional(),
  facts: z
    .object({
      source: source.exactOptional(),
      usualAmplitude: z.number().positive().exactOptional(),
      channels: z.record(z.string(), z.string()).exactOptional(),
    })
    .exactOptional(),
})
