import { admissionCodecs } from './admission/index.ts'
import { agentsCodecs } from './agents/index.ts'
import { auditCodecs } from './audit/index.ts'
import { bftCodecs } from './bft/index.ts'
import { blocksCodecs } from './blocks/index.ts'
import { COPIES, copiesAnswerCodec, drainedAnswerCodec } from './copies/index.ts'
import { foldersCodecs } from './folders/index.ts'
import { hostCodecs } from './host/index.ts'
import { journalCodecs } from './journal/index.ts'
import { jobsCodecs } from './jobs/index.ts'
import { kvCodecs } from './kv/index.ts'
import { learnCodecs } from './learn/index.ts'
import { linksCodecs } from './links/index.ts'
import { modelsCodecs } from './models/index.ts'
import { NAMES } from './names/index.ts'
import { oscillatorsCodec } from './oscillators/index.ts'
import { phaseCodecs } from './phase/index.ts'
import { pinsCodecs } from './pins/index.ts'
import { PUSH, pushAnswerCodec } from './push/index.ts'
import { queryCodecs } from './query/index.ts'
import { raftCodecs } from './raft/index.ts'
import { reachCodecs } from './reach/index.ts'
import { answerCodec as readingsAnswerCodec, READINGS } from './readings/index.ts'
import { recoveryCodecs } from './recovery/index.ts'
import { othersCodec, PHASES, signalsCodec } from './signals/index.ts'
import { registersCodecs } from './registers/index.ts'
import { paceCodec } from './pace/index.ts'
import { statusCodec } from './status/index.ts'
import { INCLUSION } from './summary/index.ts'
import { syncCodecs } from './sync/index.ts'
import { frameCodec as topicsCodec } from './topics/index.ts'
import { timeCodecs } from './time/index.ts'
import { webRtcCodecs } from './webrtc/index.ts'

/** Anything that turns a peer's bytes into values, with its size limit. */
export interface Decoder {
  readonly name: string
  readonly maxBytes: number
  decode(bytes: Uint8Array): unknown
}

/** Every decoder of a peer's bytes. The fuzz test fails if a new decoder is not listed here. */
export const DECODERS: readonly Decoder[] = [
  ...admissionCodecs,
  ...agentsCodecs,
  ...auditCodecs,
  ...bftCodecs,
  ...blocksCodecs,
  COPIES.requests,
  copiesAnswerCodec,
  drainedAnswerCodec,
  ...foldersCodecs,
  ...hostCodecs,
  ...journalCodecs,
  ...jobsCodecs,
  ...kvCodecs,
  ...learnCodecs,
  ...linksCodecs,
  ...modelsCodecs,
  NAMES.requests,
  ...phaseCodecs,
  ...pinsCodecs,
  PUSH.requests,
  pushAnswerCodec,
  ...queryCodecs,
  ...raftCodecs,
  ...reachCodecs,
  READINGS.requests,
  readingsAnswerCodec,
  ...recoveryCodecs,
  signalsCodec,
  PHASES.requests,
  othersCodec,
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
