import { constants, randomBytes } from 'node:crypto'
import type { Socket } from 'node:net'
import type { SecureContext, Server, TLSSocket } from 'node:tls'
import { KEY_MS } from '../../../../protocols/lane/constants.ts'
import type { Offer } from '../../../../protocols/lane/index.ts'
import { IS_MAC } from '../../../base/system/system.ts'

const [AES, CHACHA] = ['TLS_AES_128_GCM_SHA256', 'TLS_CHACHA20_POLY1305_SHA256']
/** Many ARM boards have no instructions for AES. Without authorities, no certificate is valid. */
const TLS = {
  minVersion: 'TLSv1.3' as const,
  ciphers: process.arch.startsWith('arm') && !IS_MAC ? CHACHA : `${AES}:${CHACHA}`,
  ecdhCurve: 'X25519',
  ca: [],
  secureOptions: constants.SSL_OP_NO_TICKET,
}
const TLS_HANDSHAKE = 0x16
const READ_BYTES = 65_536

const tls = (): typeof import('node:tls') => process.getBuiltinModule('node:tls')
const identityOf = ({ id }: Offer): string => id.toHex()
const pathOf = (socket: Socket): string =>
  [socket.remoteAddress, socket.remotePort, socket.localAddress, socket.localPort].join()

interface Key {
  offer: Offer
  host: string
  lane: PromiseWithResolvers<Socket | undefined>
}

/** Hands out the keys of lanes, and shakes hands with those who bring one. */
export class LaneListener {
  readonly #keys = new Map<string, Key>()
  readonly #admits = new Map<string, () => void>()
  readonly #presented = new WeakMap<TLSSocket, string>()
  #server: Server | undefined

  /** @returns the offer, and its lane, which is undefined if the key has expired or the signal has aborted */
  offer(host: string, signal: AbortSignal): { offer: Offer; lane: Promise<Socket | undefined> } {
    const offer: Offer = { type: 'offer', id: randomBytes(16), key: randomBytes(32) }
    const lane = Promise.withResolvers<Socket | undefined>()
    this.#keys.set(identityOf(offer), { offer, host, lane })
    const expire = (): void => {
      this.#keys.delete(identityOf(offer))
      lane.resolve(undefined)
    }
    const timer = setTimeout(expire, KEY_MS).unref()
    signal.addEventListener('abort', expire, { once: true })
    return { offer, lane: lane.promise.finally(() => clearTimeout(timer)) }
  }

  /** Only a host that has been offered a key gets as far as TLS. */
  expects({ remoteAddress }: Socket, firstBytes: Uint8Array): boolean {
    return firstBytes[0] === TLS_HANDSHAKE && this.#keys.values().some(({ host }) => host === remoteAddress)
  }

  accept(socket: Socket, admit: () => void): void {
    const path = pathOf(socket)
    this.#admits.set(path, admit)
    socket.once('close', () => this.#admits.get(path) === admit && this.#admits.delete(path))
    this.#server ??= tls()
      .createServer({ ...TLS, pskCallback: (secure, identity) => this.#keyFor(secure, identity) })
      .on('secureConnection', (secure) => this.#onSecure(secure))
      .on('tlsClientError', (_, secure) => secure.destroy())
    this.#server.emit('connection', socket)
  }

  #keyFor(socket: TLSSocket, identity: string): Uint8Array | null {
    const key = this.#keys.get(identity)
    if (key === undefined || key.host !== socket.remoteAddress) return null
    this.#presented.set(socket, identity)
    return key.offer.key
  }

  /** The identity travels in the clear, so a key is used up only by a peer that has proved to know it. */
  #onSecure(socket: TLSSocket): void {
    socket.on('error', () => undefined)
    const identity = this.#presented.get(socket) ?? ''
    const [key, admit] = [this.#keys.get(identity), this.#admits.get(pathOf(socket))]
    if (key === undefined || admit === undefined) return void socket.destroy()
    this.#keys.delete(identity)
    admit()
    key.lane.resolve(socket)
  }
}

let context: SecureContext | undefined

/**
 * Dials a lane, and destroys the socket unless the peer proves in time that it knows the key.
 *
 * @param onData - gets the same buffer each time
 */
export function dialLane(
  to: { host: string; port: number },
  offer: Offer,
  onData: (chunk: Uint8Array) => void,
): Socket {
  const buffer = Buffer.allocUnsafeSlow(READ_BYTES)
  const options = {
    ...to,
    secureContext: (context ??= tls().createSecureContext(TLS)),
    pskCallback: () => ({ psk: offer.key, identity: identityOf(offer) }),
    checkServerIdentity: (_: string, certificate: object) =>
      Object.keys(certificate).length === 0 ? undefined : new Error('a lane has no certificate'),
    rejectUnauthorized: true,
    onread: { buffer, callback: (length: number) => onData(buffer.subarray(0, length)) },
  }
  const socket = tls().connect(options)
  const late = setTimeout(() => socket.destroy(), KEY_MS).unref()
  return socket.once('secureConnect', () => clearTimeout(late)).once('close', () => clearTimeout(late))
}
