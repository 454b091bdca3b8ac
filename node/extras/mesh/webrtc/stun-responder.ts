import { createSocket, type RemoteInfo, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { isIP } from 'node:net'
import type { Libp2p } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import { serveCalls } from '../../../../protocols/shared/call.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { TokenBuckets } from '../../../../protocols/shared/token-bucket.ts'
import { STUN, stunAnswerCodec } from '../../../../protocols/webrtc/index.ts'
import type { Metrics } from '../../../base/telemetry/metrics.ts'
import { ownerOf } from '../../../mesh/network/index.ts'

const HEADER_BYTES = 20
const [BINDING_REQUEST, BINDING_SUCCESS, XOR_MAPPED_ADDRESS] = [0x0001, 0x0101, 0x0020]
const MAGIC_COOKIE = 0x21_12_a4_42

const ANSWERS_PER_CALL = 16
const OPEN_MS = 15_000
const CALLS_OF_PEER = { burst: 8, ratePerSecond: 1 / 5 }
const ANSWERS_TO_HOST = { burst: 8, ratePerSecond: 2 }
const MAX_TRACKED = 16_384

/** @returns the answer to a Binding request (RFC 8489), or undefined for any other packet */
export function stunAnswer(request: Buffer, host: string, port: number): Buffer | undefined {
  if (request.length < HEADER_BYTES || request.readUInt16BE(2) !== request.length - HEADER_BYTES) return undefined
  if (request.readUInt16BE(0) !== BINDING_REQUEST || request.readUInt32BE(4) !== MAGIC_COOKIE) return undefined
  // One byte for the protocol comes before the address.
  const address = multiaddr(`/ip${isIP(host)}/${host}`).bytes.subarray(1)
  const answer = Buffer.alloc(HEADER_BYTES + 8 + address.length)
  answer.writeUInt16BE(BINDING_SUCCESS, 0)
  answer.writeUInt16BE(8 + address.length, 2)
  request.copy(answer, 4, 4, HEADER_BYTES)
  answer.writeUInt16BE(XOR_MAPPED_ADDRESS, 20)
  answer.writeUInt16BE(4 + address.length, 22)
  answer.writeUInt16BE(address.length === 4 ? 1 : 2, 24)
  answer.writeUInt16BE(port ^ (MAGIC_COOKIE >>> 16), 26)
  for (const [index, byte] of address.entries()) answer[28 + index] = byte ^ request[4 + index]!
  return answer
}

/** Decides which requests are answered. Only calls of members allow answers, so the port is no amplifier. */
export class StunBudget {
  readonly #calls = new TokenBuckets(MAX_TRACKED)
  readonly #hosts = new TokenBuckets(MAX_TRACKED)
  #left = 0
  #untilMs = 0

  /** @returns false if the peer calls too often */
  grant(peerId: string, nowMs: number): boolean {
    if (!this.#calls.take(peerId, CALLS_OF_PEER, nowMs)) return false
    // What earlier calls have left must not add up while members keep calling.
    this.#left = Math.min((nowMs < this.#untilMs ? this.#left : 0) + ANSWERS_PER_CALL, 16 * ANSWERS_PER_CALL)
    this.#untilMs = nowMs + OPEN_MS
    return true
  }

  take(host: string, nowMs: number): boolean {
    if (this.#left === 0 || nowMs >= this.#untilMs) return false
    if (!this.#hosts.take(ownerOf(host), ANSWERS_TO_HOST, nowMs)) return false
    this.#left--
    return true
  }
}

/** Tells members their public address and port. */
export class StunResponder {
  readonly #libp2p: Libp2p
  readonly #budget = new StunBudget()
  readonly #stopped = new AbortController()
  readonly #sockets: Socket[] = []
  readonly #requests

  constructor(libp2p: Libp2p, metrics: Metrics) {
    this.#libp2p = libp2p
    this.#requests = metrics.counter('kairos_webrtc_stun_requests_total', 'STUN requests, by outcome', ['outcome'])
  }

  /** @throws {CodedError} E_PORT_TAKEN, E_LISTEN */
  async start(port: number): Promise<void> {
    await this.#listen('udp4', port).catch((cause: NodeJS.ErrnoException) => {
      const code = cause.code === 'EADDRINUSE' ? 'E_PORT_TAKEN' : 'E_LISTEN'
      const hint = 'change webrtc.stun_port, or stop the program that uses the port'
      throw new CodedError(code, `cannot answer STUN on UDP port ${port}: ${messageOf(cause)}`, { hint, cause })
    })
    // The machine may have no IPv6.
    await this.#listen('udp6', port).catch(() => undefined)
    await serveCalls(
      this.#libp2p,
      STUN,
      async (_, peer) => {
        if (this.#budget.grant(peer.toString(), performance.now())) return stunAnswerCodec.encode({ port })
        throw new CodedError('E_WEBRTC_REFUSED', 'this peer asks for STUN too often')
      },
      this.#stopped.signal,
    )
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    for (const socket of this.#sockets.splice(0)) socket.close()
    await this.#libp2p.unhandle(STUN.id)
  }

  async #listen(type: 'udp4' | 'udp6', port: number): Promise<void> {
    const socket = createSocket({ type, ipv6Only: type === 'udp6' })
    this.#sockets.push(socket)
    socket.on('error', () => undefined)
    socket.on('message', (request, from) => this.#requests.inc({ outcome: this.#respond(socket, request, from) }))
    const listening = once(socket, 'listening')
    socket.bind(port)
    await listening
  }

  #respond(socket: Socket, request: Buffer, { address, port }: RemoteInfo): 'answered' | 'limited' | 'invalid' {
    // A well-known port is another service, and an address with a zone is on this link.
    const answer = port < 1024 || address.includes('%') ? undefined : stunAnswer(request, address, port)
    if (answer === undefined) return 'invalid'
    if (!this.#budget.take(address, performance.now())) return 'limited'
    socket.send(answer, port, address)
    return 'answered'
  }
}
