import { z } from 'zod'
import { defineCodec } from '../shared/codec.ts'

/** A wake-up may ask for this many epochs beyond the receiver's last one. */
export const MAX_WAKE_EPOCHS = 4
const MAX_MESSAGE_BYTES = 64

const message = z.strictObject({ type: z.enum(['wake', 'heartbeat']), height: z.int().min(0) })

export type PaceMessage = z.infer<typeof message>

export const paceCodec = defineCodec('pace message', MAX_MESSAGE_BYTES, message)
