import type { Socket } from 'node:dgram'
import { TokenBuckets } from '../../../protocols/shared/token-bucket.ts'

const PACKET_BYTES = 48
const [CLIENT, SERVER] = [3, 4]
const NOT_SYNCHRONISED = 3
/** Mesh time comes from machines that have their own sources of time. */
const STRATUM = 3
/** About a microsecond, as a power of two. */
const PRECISION = -20
/** Seconds from 1900 to 1970. */
const UNIX_EPOCH = 2_208_988_800
/** RFC 5905 takes this dispersion, in seconds, for infinite. */
const MAX_DISPERSION = 16
const BUDGET = { ratePerSecond: 8, burst: 32 }
const MAX_ADDRESSES = 16_384

interface Time {
  time: number
  utcBoundMs: number
}

/** Answers SNTP clients (RFC 4330) with mesh time. An answer is never larger than its request. */
export function serveSntp(
  socket: Socket,
  read: () => Time,
  count: (outcome: 'answered' | 'limited' | 'invalid') => void,
): void {
  const budgets = new TokenBuckets(MAX_ADDRESSES)
  socket.on('message', (request, { address, port }) => {
    const received = read()
    const answer = port === 0 ? undefined : sntpAnswer(request, received)
    if (answer === undefined) return count('invalid')
    if (!budgets.take(address, BUDGET, performance.now())) return count('limited')
    writeTimestamp(answer, 40, read().time)
    socket.send(answer, port, address)
    count('answered')
  })
}

/** @returns the answer without its transmit time, or undefined if the packet is not a client's request */
export function sntpAnswer(request: Buffer, { time, utcBoundMs }: Time): Buffer | undefined {
  const version = ((request[0] ?? 0) >> 3) & 7
  if (request.length !== PACKET_BYTES || (request[0]! & 7) !== CLIENT || version < 1 || version > 4) return undefined
  const isVouchedFor = Number.isFinite(utcBoundMs)
  const answer = Buffer.alloc(PACKET_BYTES)
  answer[0] = ((isVouchedFor ? 0 : NOT_SYNCHRONISED) << 6) | (version << 3) | SERVER
  answer[1] = isVouchedFor ? STRATUM : 16
  answer[2] = request[2]!
  answer.writeInt8(PRECISION, 3)
  answer.writeUInt32BE(Math.ceil(Math.min(utcBoundMs / 1000, MAX_DISPERSION) * 2 ** 16), 8)
  answer.write('MESH', 12, 'latin1')
  writeTimestamp(answer, 16, time)
  request.copy(answer, 24, 40, 48)
  writeTimestamp(answer, 32, time)
  return answer
}

/** The seconds wrap in 2036. Clients choose the era that is nearest to their own clock. */
function writeTimestamp(packet: Buffer, offset: number, unixMs: number): void {
  const seconds = Math.floor(unixMs / 1000)
  packet.writeUInt32BE((seconds + UNIX_EPOCH) % 2 ** 32, offset)
  packet.writeUInt32BE(Math.max(0, Math.floor(((unixMs - seconds * 1000) / 1000) * 2 ** 32)), offset + 4)
}
