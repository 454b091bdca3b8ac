import { z } from 'zod'
import { defineCodec } from '../shared/codec.ts'
import { failed } from '../shared/fields.ts'

export const PART_BYTES = 262_144
export const MAX_FRAME_BYTES = PART_BYTES + 1

/** The first byte of each frame of an answer. */
export const TAG = { part: 0, lastPart: 1, end: 2, error: 3, alive: 4 } as const

const head = z.object({
  /** The method and the declared path, such as `POST /api/v1/names/set`. */
  route: z.string().max(256),
  /** The capability token on whose behalf the node calls. It can only narrow the node's own rights. */
  token: z
    .object({
      name: z.string().max(128).exactOptional(),
      signer: z.string().max(128).exactOptional(),
      subject: z.string().max(128),
      rights: z.array(z.string().max(1024)).max(64),
    })
    .exactOptional(),
})
export type Head = z.infer<typeof head>

export const headCodec = defineCodec('call head', 24_576, head)
export const errorCodec = defineCodec('call error', 8192, failed)
export const callCodecs = [headCodec, errorCodec] as const

/** An empty message has one empty part. */
export function cutParts(message: Uint8Array): Uint8Array[] {
  const count = Math.max(1, Math.ceil(message.length / PART_BYTES))
  return Array.from({ length: count }, (_, at) => message.subarray(at * PART_BYTES, (at + 1) * PART_BYTES))
}
