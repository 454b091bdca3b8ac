import { peerIdFromString } from '@libp2p/peer-id'
import { memoize } from './memoize.ts'

const MAX_CACHED = 256

/** `peerIdFromString` for members, whose ids come again and again: base58 is slow to read, and to write again. */
export const memberId = memoize(MAX_CACHED, peerIdFromString)
