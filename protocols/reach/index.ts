export { reachCodecs, type DialBackAnswer, type DialBackRequest } from './codec.ts'
export { DIAL_BACK_TIMEOUT_MS, MAX_DIAL_BACK_PORTS, NONCE_BYTES, REACH_PROTOCOL } from './constants.ts'
export { answerDialBack, askDialBack, dialBackLine, readDialBackLine } from './exchange.ts'
