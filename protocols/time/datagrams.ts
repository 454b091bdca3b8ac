import { createHmac, randomBytes, timingSafeEqual, type Hmac } from 'node:crypto'
import type { RemoteInfo, Socket } from 'node:dgram'
import { TokenBuckets } from '../shared/token-bucket.ts'
import type { DatagramAccess, Exchange } from './codec.ts'
import { QUESTION_BUDGET } from './constants.ts'

const [PING, PONG] = [1, 2]
/** The offsets of the fields. A pong has the size of a ping, so the port amplifies nothing. */
const [ID, NONCE, RECEIVED, SENT, MAC, SIZE] = [1, 9, 17, 25, 33, 49]
const TIMEOUT_MS = 500
const MAX_PEERS = 4096

interface Waiting {
  key: Uint8Array
  resolve(pong: Omit<Exchange, 'asked'> | undefined): void
}

/** Pings over UDP, in both directions. Each packet is authenticated with a key that was handed out over the stream. */
export class TimeDatagrams {
  readonly #socket: Socket
  readonly #port: number
  readonly #secret = randomBytes(32)
  readonly #budgets = new TokenBuckets(MAX_PEERS)
  readonly #waiting = new Map<string, Waiting>()

  /** @param socket - a bound socket, which the caller closes */
  constructor(socket: Socket) {
    this.#socket = socket
    this.#port = socket.address().port
    socket.on('message', (packet, from) => {
      const now = performance.now()
      if (packet.length !== SIZE) return
      if (packet[0] === PING) this.#answer(packet, from, now)
      else if (packet[0] === PONG) this.#accept(packet, now)
    })
  }

  /** What a peer needs to ping this node. The key follows from the id, so nothing is kept for the peer. */
  accessFor(peerId: string): DatagramAccess {
    const id = hmac(this.#secret, Buffer.from(peerId)).subarray(0, NONCE - ID)
    return { port: this.#port, id: Uint8Array.from(id), key: Uint8Array.from(hmac(this.#secret, id)) }
  }

  /** @returns undefined if no valid answer came in time */
  async ping(address: string, { port, id, key }: DatagramAccess): Promise<Exchange | undefined> {
    const packet = Buffer.concat([Buffer.of(PING), id, randomBytes(RECEIVED - NONCE)], SIZE)
    const nonce = packet.toString('hex', NONCE, RECEIVED)
    const { promise, resolve } = Promise.withResolvers<Omit<Exchange, 'asked'> | undefined>()
    const timer = setTimeout(resolve, TIMEOUT_MS, undefined).unref()
    this.#waiting.set(nonce, { key, resolve })
    // Both ends read the clock just before they seal a packet, so sealing delays both directions equally. Setting up the
    // key takes much longer than sealing, and its time varies, so it comes first.
    const seal = createHmac('sha256', key)
    const asked = performance.now()
    this.#send(packet, seal, { port, address })
    const pong = await promise
    clearTimeout(timer)
    this.#waiting.delete(nonce)
    return pong && { asked, ...pong }
  }

  #answer(packet: Buffer, from: RemoteInfo, received: number): void {
    const key = hmac(this.#secret, packet.subarray(ID, NONCE))
    if (!isSealed(packet, key) || !this.#budgets.take(packet.toString('hex', ID, NONCE), QUESTION_BUDGET, received))
      return
    packet[0] = PONG
    packet.writeDoubleBE(received, RECEIVED)
    const seal = createHmac('sha256', key)
    packet.writeDoubleBE(performance.now(), SENT)
    this.#send(packet, seal, from)
  }

  #accept(packet: Buffer, answered: number): void {
    const waiting = this.#waiting.get(packet.toString('hex', NONCE, RECEIVED))
    if (waiting === undefined || !isSealed(packet, waiting.key)) return
    const [received, sent] = [packet.readDoubleBE(RECEIVED), packet.readDoubleBE(SENT)]
    if (received >= 0 && sent <= 1e14) waiting.resolve({ received, sent, answered })
  }

  #send(packet: Buffer, seal: Hmac, { port, address }: { port: number; address: string }): void {
    seal.update(packet.subarray(0, MAC)).digest().copy(packet, MAC)
    try {
      this.#socket.send(packet, port, address)
    } catch {
      // The socket has closed, or the sender's port is 0. The packet counts as lost.
    }
  }
}

function hmac(key: Uint8Array, bytes: Uint8Array): Buffer {
  return createHmac('sha256', key).update(bytes).digest()
}

function isSealed(packet: Buffer, key: Uint8Array): boolean {
  return timingSafeEqual(hmac(key, packet.subarray(0, MAC)).subarray(0, SIZE - MAC), packet.subarray(MAC))
}
