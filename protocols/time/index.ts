export {
  signedTime,
  timeCodecs,
  type ClockState,
  type DatagramAccess,
  type Exchange,
  type SignedTime,
} from './codec.ts'
export { MAX_RATE, PROMISE_MS, STAMP_DOMAIN } from './constants.ts'
export { TimeHandler } from './handler.ts'
export { TimeLink } from './link.ts'
export { stampBody } from './stamp.ts'
