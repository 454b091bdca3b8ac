import { admissionCodecs } from '../../../protocols/admission/index.ts'
import { auditCodecs } from '../../../protocols/audit/index.ts'
import { bftCodecs } from '../../../protocols/bft/index.ts'
import { callCodecs } from '../../../protocols/calls/index.ts'
import { blocksCodecs } from '../../../protocols/blocks/index.ts'
import { COPIES, copiesAnswerCodec, drainedAnswerCodec } from '../../../protocols/copies/index.ts'
import { controlCodec as laneCodec } from '../../../protocols/lane/index.ts'
import { callFrameCodec } from '../../../protocols/shared/call.ts'
import { planCodec, postCodec } from '../../../node/extras/compute/learn/formats.ts'
import { linksCodecs } from '../../../protocols/links/index.ts'
import { clockReportCodec } from '../../../protocols/clocks/index.ts'
import { oscillatorsCodec } from '../../../protocols/oscillators/index.ts'
import { phaseCodecs } from '../../../protocols/phase/index.ts'
import { pinsCodecs } from '../../../protocols/pins/index.ts'
import { queryCodecs } from '../../../protocols/query/index.ts'
import { raftCodecs } from '../../../protocols/raft/index.ts'
import { reachCodecs } from '../../../protocols/reach/index.ts'
import { recoveryCodecs } from '../../../protocols/recovery/index.ts'
import { othersCodec, PHASES, signalsCodec } from '../../../protocols/signals/index.ts'
import { registersCodecs } from '../../../protocols/registers/index.ts'
import { paceCodec } from '../../../protocols/pace/index.ts'
import { statusCodec } from '../../../protocols/status/index.ts'
import { INCLUSION } from '../../../protocols/summary/index.ts'
import { syncCodecs } from '../../../protocols/sync/index.ts'
import { frameCodec as topicsCodec } from '../../../protocols/topics/index.ts'
import { timeCodecs } from '../../../protocols/time/index.ts'
import { webRtcCodecs } from '../../../protocols/webrtc/index.ts'
import { stretchCodec } from '../../../protocols/journal/stretches.ts'

/** Anything that turns a peer's bytes into values, with its size limit. */
export interface Decoder {
  readonly name: string
  readonly maxBytes: number
  decode(bytes: Uint8Array): unknown
}

/** Every decoder of a peer's bytes. The fuzz test fails if a new decoder is not listed here. */
export const DECODERS: readonly Decoder[] = [
  ...admissionCodecs,
  ...auditCodecs,
  ...bftCodecs,
  ...blocksCodecs,
  ...callCodecs,
  COPIES.requests,
  copiesAnswerCodec,
  drainedAnswerCodec,
  stretchCodec,
  laneCodec,
  callFrameCodec,
  planCodec,
  postCodec,
  ...linksCodecs,
  ...phaseCodecs,
  ...pinsCodecs,
  ...queryCodecs,
  ...raftCodecs,
  ...reachCodecs,
  ...recoveryCodecs,
  signalsCodec,
  PHASES.requests,
  othersCodec,
  clockReportCodec,
  oscillatorsCodec,
  ...registersCodecs,
  statusCodec,
  paceCodec,
  INCLUSION.requests,
  ...syncCodecs,
  topicsCodec,
  ...timeCodecs,
  ...webRtcCodecs,
]
