import { callFrameCodec } from '../shared/call.ts'
import { LEARN, planCodec, postCodec } from './plan.ts'
import { decryptionCodec, holdingsCodec, shareCodec, TALLY, tallyCodec } from './tally.ts'

export * from './plan.ts'
export * from './tally.ts'

export const learnCodecs = [
  callFrameCodec,
  LEARN.requests,
  planCodec,
  postCodec,
  TALLY.requests,
  shareCodec,
  tallyCodec,
  decryptionCodec,
  holdingsCodec,
] as const
