import { AbstractMultiaddrConnection, type SendResult } from '@libp2p/utils'
import type { Logger } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Uint8ArrayList } from 'uint8arraylist'
import { MAX_MESSAGE_BYTES } from '../../../../protocols/webrtc/index.ts'

/** Sending pauses while a channel has more than this to send, and resumes at LOW_WATER_BYTES. */
const HIGH_WATER_BYTES = 1_048_576
export const LOW_WATER_BYTES = 262_144

/** An open data channel, of a browser or of node-datachannel. */
interface Channel {
  /** @returns the bytes that the channel has still to send */
  send(message: Uint8Array): number
  close(): void
}

/**
 * Presents a data channel to libp2p as a plain socket, so that the upgrader runs Noise and admission on it. The owner of the
 * channel passes its events to `onData`, `onMuxerDrain` and `onTransportClosed`.
 */
export class ChannelConnection extends AbstractMultiaddrConnection {
  readonly #channel: Channel

  constructor(channel: Channel, init: { remoteAddr: Multiaddr; direction: 'inbound' | 'outbound'; log: Logger }) {
    super({ ...init, maxMessageSize: MAX_MESSAGE_BYTES })
    this.#channel = channel
    this.addEventListener('close', () => channel.close(), { once: true })
  }

  sendData(data: Uint8ArrayList): SendResult {
    return { sentBytes: data.byteLength, canSendMore: this.#channel.send(data.subarray()) <= HIGH_WATER_BYTES }
  }

  // The event `close` follows each of these two.
  async sendClose(): Promise<void> {}
  sendReset(): void {}

  // A data channel cannot hold back its sender. The windows of yamux do, and a full read buffer ends the connection.
  sendPause(): void {}
  sendResume(): void {}
}
