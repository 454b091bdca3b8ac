import type { Connection, Libp2p, Stream } from '@libp2p/interface'
import {
  answerDialBack,
  DIAL_BACK_TIMEOUT_MS,
  dialBackLine,
  REACH_PROTOCOL,
  type DialBackAnswer,
  type DialBackRequest,
} from '../../../../protocols/reach/index.ts'
import type { Service } from '../../../base/host/service.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import { hostOf, ownerOf } from '../addresses/address-range.ts'
import { scopeOfHost, tcpPortOf } from '../addresses/address-scope.ts'
import { MAX_TRACKED_ADDRESSES } from '../limits.ts'
import { TokenBuckets } from '../../../../protocols/shared/token-bucket.ts'

const OF_PEER = { burst: 4, ratePerSecond: 1 / 15 }
const OF_HOST = { burst: 16, ratePerSecond: 1 / 2 }
const OF_ALL = { burst: 64, ratePerSecond: 8 }

type Asker = Pick<Connection, 'remoteAddr' | 'remotePeer'>

/** @returns the IP address at the other end, unless it may be that of a relay or of a proxy on this machine */
export function dialBackHostOf({ remoteAddr }: Pick<Connection, 'remoteAddr'>): string | undefined {
  const host = tcpPortOf(remoteAddr) === undefined ? undefined : hostOf(remoteAddr)
  return host === undefined || scopeOfHost(host) === 'machine' ? undefined : host
}

/** Ports below 1024 belong to other services. 443 is allowed because nodes behind strict firewalls listen on it. */
export function isDialBackPort(port: number): boolean {
  return port >= 1024 || port === 443
}

/** Dials members back when they ask, by the rules of protocols/reach/spec.md. */
export class DialBack implements Service {
  readonly name = 'dial-back'
  readonly #libp2p: Libp2p
  readonly #send: typeof sendLine
  readonly #rates = new TokenBuckets(MAX_TRACKED_ADDRESSES)
  readonly #stopped = new AbortController()

  constructor(libp2p: Libp2p, send = sendLine) {
    this.#libp2p = libp2p
    this.#send = send
  }

  async start(): Promise<void> {
    const limits = { maxInboundStreams: 2, maxOutboundStreams: 2 }
    await this.#libp2p.handle(REACH_PROTOCOL, (stream, connection) => this.#answer(stream, connection), limits)
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await this.#libp2p.unhandle(REACH_PROTOCOL)
  }

  /** Starts the dial-back that the rules allow, and returns the answer to the request. */
  serve(asker: Asker, request: DialBackRequest, nowMs: number): DialBackAnswer {
    const host = dialBackHostOf(asker)
    const ports = new Set(request.ports.filter(isDialBackPort))
    if (host === undefined || ports.size === 0) return { type: 'declined' }
    const isAllowed =
      this.#rates.take(asker.remotePeer.toString(), OF_PEER, nowMs) &&
      this.#rates.take(ownerOf(host), OF_HOST, nowMs) &&
      this.#rates.take('all', OF_ALL, nowMs)
    if (!isAllowed) return { type: 'declined' }
    for (const port of ports) this.#send(host, port, dialBackLine(request.nonce, port))
    return { type: 'dialling', host }
  }

  async #answer(stream: Stream, connection: Connection): Promise<void> {
    try {
      await answerDialBack(stream, (request) => this.serve(connection, request, machineTime()), this.#stopped.signal)
    } catch (error) {
      stream.abort(error as Error)
    }
  }
}

function sendLine(host: string, port: number, line: string): void {
  // The light node in a browser is built from this file too, and has no sockets.
  const { connect } = process.getBuiltinModule('node:net')
  const socket = connect({ host, port }).unref()
  const late = setTimeout(() => socket.destroy(), DIAL_BACK_TIMEOUT_MS).unref()
  socket.on('error', () => undefined).once('close', () => clearTimeout(late))
  socket.write(line, () => socket.end())
}
