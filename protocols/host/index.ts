export {
  ANSWERS,
  HOST,
  hostCodecs,
  MAX_FOUND,
  MAX_PROOF_BLOCKS,
  type AnswerTo,
  type HostedHead,
  type HostRequest,
  type KeptHead,
  type RequestOf,
} from './codec.ts'
