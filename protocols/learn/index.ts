import { frameCodec } from './exchange.ts'
import { LEARN, planCodec, postCodec } from './plan.ts'
import { decryptionCodec, holdingsCodec, shareCodec, TALLY, tallyCodec } from './tally.ts'

export * from './exchange.ts'
export * from './plan.ts'
export * from './tally.ts'

export const learnCodecs = [
  frameCodec,
  LEARN.requests,
  planCodec,
  postCodec,
  TALLY.requests,
  shareCodec,
  tallyCodec,
  decryptionCodec,
  holdingsCodec,
] as const
