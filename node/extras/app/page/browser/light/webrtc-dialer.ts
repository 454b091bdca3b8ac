import { isIP } from 'node:net'
import type { Connection, Libp2p, PeerId } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import { anySignal } from '../../../../../../protocols/shared/any-signal.ts'
import { asError, CodedError } from '../../../../../../protocols/shared/errors.ts'
import { rest } from '../../../../../../protocols/shared/pause.ts'
import { Semaphore } from '../../../../../../protocols/shared/semaphore.ts'
import { unlessAborted } from '../../../../../../protocols/shared/unless-aborted.ts'
import {
  CONNECT_TIMEOUT_MS,
  descriptionOf,
  sdpOf,
  sendOffer,
  WEBRTC_PROTOCOL,
} from '../../../../../../protocols/webrtc/index.ts'
import { scopeOfHost } from '../../../../../mesh/network/addresses/address-scope.ts'
import { componentsOf } from '../../../../../mesh/network/patches/libp2p.ts'
import { ChannelConnection, findStun, LOW_WATER_BYTES } from '../../../../mesh/webrtc/index.ts'
import type { FromPage, FromWorker, RtcRequest } from './webrtc-page.ts'

/** The pauses after failed attempts; the last one repeats. Some routers can never be passed. */
const RETRY_MS = [5_000, 60_000, 300_000]
/** The pause after a connection has ended, so that one that keeps breaking does not keep the browser busy. */
const AGAIN_MS = 5_000
const MAX_ATTEMPTS_AT_ONCE = 4

const mayReceive = (host: string, port: number): boolean => port >= 1024 && scopeOfHost(host) !== 'machine'

/**
 * Offers WebRTC to each node that this browser reaches only through a relay. The network closes the relayed connection once a
 * direct one works, and dials the relay again when that breaks. The page must call `serveWebRtc`.
 */
export function dialWebRtc(libp2p: Libp2p, stopped: AbortSignal): void {
  const working = new Set<string>()
  const attempts = new Semaphore(MAX_ATTEMPTS_AT_ONCE)
  const log = componentsOf(libp2p).logger.forComponent('kairos:webrtc')
  async function work(peer: PeerId): Promise<void> {
    for (let failures = 0; !stopped.aborted;) {
      const open = libp2p.getConnections(peer).filter(({ status }) => status === 'open')
      const relayed = open.at(-1)
      if (relayed === undefined || open.some(({ direct }) => direct)) return
      try {
        const { ended } = await attempts.run(() => dial(libp2p, relayed, stopped))
        failures = 0
        await ended
        await rest(AGAIN_MS, stopped)
      } catch (error) {
        log('the connection to %p stays relayed: %e', peer, error)
        await rest(RETRY_MS[Math.min(failures++, RETRY_MS.length - 1)]!, stopped)
      }
    }
  }
  libp2p.addEventListener('peer:identify', ({ detail: { peerId, protocols } }) => {
    const key = peerId.toString()
    if (!protocols.includes(WEBRTC_PROTOCOL) || working.has(key)) return
    working.add(key)
    void work(peerId).finally(() => working.delete(key))
  })
}

async function dial(libp2p: Libp2p, relayed: Connection, stopped: AbortSignal): Promise<{ ended: Promise<unknown> }> {
  const { logger, upgrader } = componentsOf(libp2p)
  const lent = new LentConnection(await findStun(libp2p, mayReceive, stopped))
  const signal = anySignal([stopped, lent.ended, AbortSignal.timeout(CONNECT_TIMEOUT_MS)])
  try {
    const answer = await sendOffer(relayed, descriptionOf(await unlessAborted(lent.offer.promise, signal)), signal)
    const candidates = answer.candidates.filter(({ host, port }) => isIP(host) !== 0 && mayReceive(host, port))
    lent.say({ answer: sdpOf({ ...answer, candidates }, 'answer') })
    const channel = await unlessAborted(lent.opened.promise, signal)
    const send = (message: Uint8Array): number => {
      channel.send(message as Uint8Array<ArrayBuffer>)
      return channel.bufferedAmount
    }
    const connection = new ChannelConnection(
      { send, close: () => lent.end(new CodedError('E_WEBRTC_FAILED', 'the connection was closed')) },
      // Noise accepts only the peer that is named here.
      {
        remoteAddr: multiaddr(`/webrtc/p2p/${relayed.remotePeer}`),
        direction: 'outbound',
        log: logger.forComponent('kairos:webrtc'),
      },
    )
    listen(channel, connection, lent.ended)
    await upgrader.upgradeOutbound(connection, { signal })
    return { ended: unlessAborted(new Promise(() => undefined), lent.ended).catch(() => undefined) }
  } catch (error) {
    lent.end(asError(error))
    throw error
  }
}

function listen(channel: RTCDataChannel, connection: ChannelConnection, ended: AbortSignal): void {
  channel.binaryType = 'arraybuffer'
  channel.bufferedAmountLowThreshold = LOW_WATER_BYTES
  channel.addEventListener('bufferedamountlow', () => connection.onMuxerDrain())
  channel.addEventListener('message', ({ data }) => {
    if (data instanceof ArrayBuffer) connection.onData(new Uint8Array(data))
    else connection.abort(new CodedError('E_WEBRTC_PROTOCOL', 'the peer sent text'))
  })
  ended.addEventListener('abort', () => connection.abort(asError(ended.reason)))
}

/** An RTCPeerConnection that the page holds for this worker. */
class LentConnection {
  readonly offer = Promise.withResolvers<string>()
  readonly opened = Promise.withResolvers<RTCDataChannel>()
  readonly #ended = new AbortController()
  readonly #port: MessagePort

  constructor(iceServers: string[]) {
    const { port1, port2 } = new MessageChannel()
    this.#port = port1
    port1.addEventListener('message', ({ data }: MessageEvent<FromPage>) => this.#hear(data))
    port1.start()
    self.postMessage({ type: 'webrtc', iceServers } satisfies RtcRequest, { transfer: [port2] })
  }

  get ended(): AbortSignal {
    return this.#ended.signal
  }

  say(message: FromWorker): void {
    this.#port.postMessage(message, [])
  }

  end(reason: Error): void {
    this.#ended.abort(reason)
    this.say({ isDone: true })
    this.#port.close()
  }

  #hear(message: FromPage): void {
    if ('offer' in message) return this.offer.resolve(message.offer)
    if ('failure' in message) return this.end(new CodedError('E_WEBRTC_FAILED', message.failure))
    const { channel } = message
    channel.addEventListener('open', () => this.opened.resolve(channel))
    channel.addEventListener('close', () => this.end(new CodedError('E_WEBRTC_FAILED', 'the channel was closed')))
  }
}
