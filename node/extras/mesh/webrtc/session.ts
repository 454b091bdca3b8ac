import { isIP } from 'node:net'
import type { Logger, PeerId } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import type { DataChannel, PeerConnection } from 'node-datachannel'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { asError, CodedError } from '../../../../protocols/shared/errors.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import {
  CHANNEL,
  descriptionOf,
  GATHER_MS,
  MAX_MESSAGE_BYTES,
  sdpOf,
  type Description,
} from '../../../../protocols/webrtc/index.ts'
import { ChannelConnection, LOW_WATER_BYTES } from './channel-connection.ts'
import type { Library } from './library.ts'

/** The last messages, such as the reason for a refusal, get this long to leave. */
const LINGER_MS = 500

interface SessionInit {
  peer: PeerId
  log: Logger
  onBytes(direction: 'sent' | 'received', bytes: number): void
}

/** One WebRTC connection that a member has offered. An error in a callback of the library would end the process. */
export class Session {
  readonly #init: SessionInit
  readonly #ended = new AbortController()
  readonly #opened = Promise.withResolvers<ChannelConnection>()
  #rtc: PeerConnection | undefined
  #channel: DataChannel | undefined
  #connection: ChannelConnection | undefined

  constructor(init: SessionInit) {
    this.#init = init
    this.#opened.promise.catch(() => undefined)
  }

  get peer(): PeerId {
    return this.#init.peer
  }

  get ended(): AbortSignal {
    return this.#ended.signal
  }

  /** It rejects if the session ends first. */
  get opened(): Promise<ChannelConnection> {
    return this.#opened.promise
  }

  /** The library sends to every candidate of the offer, so the caller must have checked them. */
  async answer(library: Library, offer: Description, iceServers: string[]): Promise<Description> {
    this.ended.throwIfAborted()
    const config = { iceServers, disableAutoNegotiation: true, maxMessageSize: MAX_MESSAGE_BYTES }
    const rtc = (this.#rtc = new library.PeerConnection(CHANNEL.label, config))
    const gathered = new AbortController()
    rtc.onGatheringStateChange((state) => state === 'complete' && gathered.abort())
    rtc.onStateChange((state) => ['disconnected', 'failed', 'closed'].includes(state) && this.#fail(`it is ${state}`))
    rtc.onDataChannel((other) => {
      other.close()
      this.end(new CodedError('E_WEBRTC_PROTOCOL', 'the peer opened a second data channel'))
    })
    rtc.setRemoteDescription(sdpOf(offer, 'offer'), 'offer')
    const channel = (this.#channel = rtc.createDataChannel(CHANNEL.label, CHANNEL.init))
    channel.onOpen(() => this.#guarded(() => this.#opened.resolve(this.#connect(rtc, channel))))
    channel.onError((message) => this.#fail(message))
    channel.onClosed(() => {
      this.#connection?.onTransportClosed()
      this.#fail('it was closed')
    })
    rtc.setLocalDescription('answer')
    await rest(GATHER_MS, anySignal([gathered.signal, this.ended]))
    this.ended.throwIfAborted()
    return descriptionOf(rtc.localDescription()!.sdp)
  }

  end(reason: Error): void {
    if (this.ended.aborted) return
    this.#ended.abort(reason)
    this.#opened.reject(reason)
    this.#connection?.abort(reason)
    this.#channel?.close()
    setTimeout(() => this.#rtc?.close(), this.#connection === undefined ? 0 : LINGER_MS).unref()
  }

  #fail(why: string): void {
    this.end(new CodedError('E_WEBRTC_FAILED', `the WebRTC connection has ended: ${why}`))
  }

  #guarded(work: () => void): void {
    try {
      if (!this.ended.aborted) work()
    } catch (error) {
      this.end(asError(error))
    }
  }

  #connect(rtc: PeerConnection, channel: DataChannel): ChannelConnection {
    const { peer, log, onBytes } = this.#init
    const { address, port } = rtc.getSelectedCandidatePair()!.remote
    // The gater judges by the address, and Noise accepts only the peer that is named here.
    const remoteAddr = multiaddr(`/ip${isIP(address)}/${address}/udp/${port}/webrtc/p2p/${peer}`)
    const send = (message: Uint8Array): number => {
      channel.sendMessageBinary(message)
      onBytes('sent', message.byteLength)
      return channel.bufferedAmount()
    }
    const close = (): void => this.#fail('it was closed')
    const connection = new ChannelConnection({ send, close }, { remoteAddr, direction: 'inbound', log })
    this.#connection = connection
    channel.setBufferedAmountLowThreshold(LOW_WATER_BYTES)
    channel.onBufferedAmountLow(() => connection.onMuxerDrain())
    // The library keeps what has arrived until this callback is set.
    channel.onMessage((message) =>
      this.#guarded(() => {
        if (!(message instanceof Uint8Array)) throw new CodedError('E_WEBRTC_PROTOCOL', 'the peer sent text')
        onBytes('received', message.byteLength)
        connection.onData(message)
      }),
    )
    return connection
  }
}
