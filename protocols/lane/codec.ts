import { z } from 'zod'
import { defineCodec } from '../shared/codec.ts'
import { bytes } from '../shared/fields.ts'

/** The first byte of a control frame. That of a frame of blocks is always 0. */
export const CONTROL = 0xff

const control = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('offer'), id: bytes(16), key: bytes(32) }),
  z.strictObject({ type: z.literal('moved') }),
])

export type Control = z.infer<typeof control>
export type Offer = Extract<Control, { type: 'offer' }>

export const controlCodec = defineCodec('lane control', 128, control)
