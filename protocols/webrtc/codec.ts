import { z } from 'zod'
import type { Protocol } from '../shared/call.ts'
import { defineCodec } from '../shared/codec.ts'
import { MAX_CANDIDATES, MAX_DESCRIPTION_BYTES, STUN_PROTOCOL, WEBRTC_PROTOCOL } from './constants.ts'

// These fields are written into SDP, so none of them may hold a space or a line break.
const description = z.strictObject({
  ufrag: z.string().regex(/^[A-Za-z0-9+/]{4,256}$/),
  password: z.string().regex(/^[A-Za-z0-9+/]{22,256}$/),
  fingerprint: z.string().regex(/^[0-9A-F]{2}(:[0-9A-F]{2}){31}$/),
  candidates: z
    .array(z.strictObject({ host: z.string().regex(/^[0-9a-f.:]{2,45}$/), port: z.int().min(1).max(65_535) }))
    .max(MAX_CANDIDATES),
})

/** What one end of a WebRTC connection tells the other. */
export type Description = z.infer<typeof description>
export type Candidate = Description['candidates'][number]

export const descriptionCodec = defineCodec<Description>('webrtc description', MAX_DESCRIPTION_BYTES, description)
export const stunRequestCodec = defineCodec('stun request', 256, z.strictObject({ type: z.literal('stun') }))
export const stunAnswerCodec = defineCodec('stun answer', 256, z.strictObject({ port: z.int().min(1024).max(65_535) }))
export const webRtcCodecs = [descriptionCodec, stunRequestCodec, stunAnswerCodec]

const brokenCode = 'E_WEBRTC_PROTOCOL'
export const OFFERS: Protocol<Description> = { id: WEBRTC_PROTOCOL, requests: descriptionCodec, brokenCode }
export const STUN: Protocol<{ type: 'stun' }> = { id: STUN_PROTOCOL, requests: stunRequestCodec, brokenCode }
