import { z } from 'zod'
import { defineCodec } from '../shared/codec.ts'

const MAX_MESSAGE_BYTES = 8192
const MAX_OSCILLATORS = 32

// Unknown keys are dropped, so that a later version can add some.
const news = z
  .object({
    name: z.string().regex(/^[a-z0-9][a-z0-9._-]{0,63}$/),
    rhythmHz: z.number().min(1e-8).max(1e5),
    turns: z.number().min(0).max(1),
    hertz: z.number(),
    locked: z.boolean(),
    follows: z.boolean(),
  })
  .refine(({ rhythmHz, hertz }) => hertz >= rhythmHz / 2 && hertz <= rhythmHz * 1.5, 'is too far from its rhythm')
export type OscillatorNews = z.output<typeof news>

const message = z.object({
  timeS: z.int().min(0),
  slotS: z.int().min(1).max(60),
  oscillators: z.array(news).max(MAX_OSCILLATORS),
})
export type OscillatorsMessage = z.output<typeof message>

export const oscillatorsCodec = defineCodec('oscillators', MAX_MESSAGE_BYTES, message)
