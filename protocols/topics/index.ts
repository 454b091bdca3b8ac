export { frameCodec, isPattern, isSubject, MAX_MESSAGE_BYTES, shardOf, sizeOf, type WireMessage } from './codec.ts'
