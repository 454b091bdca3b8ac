export { MAX_ACCEPTED, MAX_FOLLOWED, recoveryCodecs, requestSchema, stoppedSchema } from './codec.ts'
export { RecoveryWire } from './wire.ts'
