export { isSigned, issueCertificate, type CertificateBody } from './certificate.ts'
export { admissionCodecs, chainCodec, certificateCodec, type AdmissionMessage } from './codec.ts'
export * from './constants.ts'
export { admissionEncrypter, type AdmissionEncrypterInit } from './encrypter.ts'
export {
  createGenesis,
  defaultIdleEpochMs,
  foundingReference,
  founderOf,
  foundersOf,
  meshIdOf,
  parseGenesis,
  toleratedFaults,
  type GenesisOptions,
} from './genesis.ts'
export { brokenBy, granteeIn, optionalLimit, type Grant } from './grant.ts'
export {
  checkChainVersion,
  checkVersion,
  joinHost,
  optionalExpiry,
  type Joined,
  type JoinHostInit,
} from './join-host.ts'
export { cellSchema, nameSchema, rightSchema, roleSchema } from './names.ts'
export { peerIdFromKey, strictKeyFrom, strictKeyOf } from './keys.ts'
export { formatLink, parseLabel } from './link.ts'
export { isPassSigned, issuePass } from './pass.ts'
export {
  Challenge,
  refusalError,
  refusalFrom,
  REFUSALS,
  refuse,
  stripRefusalMark,
  type Refusal,
  type RefusalCode,
} from './refusals.ts'
export { decodeTicket, formatTicket, issueTicket, parseTicket } from './ticket.ts'
export {
  checkpointEntry,
  checkpointOf,
  isForSleeper,
  passEntry,
  passOf,
  routesOf,
  SLEEPER_ENTRY,
} from './ticket-addresses.ts'
export type {
  Admission,
  AdmissionHost,
  Certificate,
  ForwardRequest,
  Founder,
  Genesis,
  GenesisOperator,
  Hello,
  Label,
  Member,
  Pass,
  RefusalInfo,
  Right,
  Role,
  Ticket,
  TpmEvidence,
  Welcome,
} from './types.ts'
export { ANY_ROOT, checkChain, expiryOf, type IsGranted } from './verify-chain.ts'
