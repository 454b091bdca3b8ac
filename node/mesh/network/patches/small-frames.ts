// libp2p passes each message through three streams (yamux, Noise and TCP). Each copies it between lists and dispatches
// events, and Noise throws a RangeError after every packet. A small frame goes round a layer while that layer holds no
// bytes, so the order and the wire format stay. Everything else takes the library's path.
// Tests: test/property/small-frames.test.ts
import type { Socket } from 'node:net'
import { StreamMessageEvent, type MessageStream, type Stream, type StreamMuxer } from '@libp2p/interface'
import { Uint8ArrayList } from 'uint8arraylist'
import { asError } from '../../../../protocols/shared/errors.ts'
import type { YamuxDecoder } from '../transport/yamux-decoder.ts'

type Bytes = Uint8Array | Uint8ArrayList

/** The entry of a busy cell has about 11 kB. */
const SMALL_BYTES = 16_384
const HEADER_BYTES = 12
const LENGTH_BYTES = 2
const TAG_BYTES = 16

/** The internals of libp2p's AbstractMessageStream. */
interface Layer extends MessageStream, Pick<Stream, 'readStatus' | 'writeStatus' | 'remoteWriteStatus'> {
  onData(data: Bytes): void
  sendData(data: Uint8ArrayList): unknown
}

interface Noise extends Layer {
  stream?: Layer & { socket?: Socket }
  handshake?: { encrypt(plain: Uint8Array): Bytes; decrypt(sealed: Uint8Array, target: Uint8Array): Bytes }
  decoder: { buffer: Uint8ArrayList }
}

interface YamuxStream extends Stream {
  streamId: number
  sendWindowCapacity: number
  recvWindowCapacity: number
  getSendFlags(): number
  sendWindowUpdate(): void
}

interface Muxer extends StreamMuxer {
  maConn: Noise
  decoder: YamuxDecoder
  send(data: Bytes): boolean
  onData(data: Bytes): void
}

const isSentOut = (layer: Layer | Stream): boolean =>
  layer.writeStatus === 'writable' && !layer.writableNeedsDrain && layer.writeBufferLength === 0
const isReadOut = (layer: Layer | Stream): boolean =>
  layer.readStatus === 'readable' && layer.remoteWriteStatus !== 'closed' && layer.readBufferLength === 0
const flat = (bytes: Bytes): Uint8Array => (bytes instanceof Uint8Array ? bytes : bytes.subarray())
const uint32At = (bytes: Uint8Array, at: number): number =>
  ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0

/** @returns false, and changes nothing, unless the muxer runs on Noise directly on a socket */
export function shortenConnection(yamux: StreamMuxer): boolean {
  const muxer = yamux as Muxer
  const { stream: tcp, handshake } = muxer.maConn
  if (tcp?.socket === undefined || handshake === undefined) return false
  sealSmallFrames(muxer, tcp, tcp.socket)
  openSmallPackets(muxer, tcp)
  deliverWholeFrames(muxer)
  return true
}

/** The socket must have room for the packet, because only the library's path tells the streams to wait. */
function sealSmallFrames(muxer: Muxer, tcp: Layer, socket: Socket): void {
  const [noise, send] = [muxer.maConn, muxer.send.bind(muxer)]
  muxer.send = (data) => {
    const hasRoom =
      socket.writableLength + 2 * data.byteLength + LENGTH_BYTES + TAG_BYTES < socket.writableHighWaterMark
    if (data.byteLength > HEADER_BYTES + SMALL_BYTES || !hasRoom || !isSentOut(noise) || !isSentOut(tcp))
      return send(data)
    const sealed = flat(noise.handshake!.encrypt(flat(data)))
    const packet = Buffer.allocUnsafe(LENGTH_BYTES + sealed.length)
    packet.set(sealed, packet.writeUInt16BE(sealed.length))
    tcp.sendData(new Uint8ArrayList(packet))
    return true
  }
}

function openSmallPackets(muxer: Muxer, tcp: Layer): void {
  const [noise, onData] = [muxer.maConn, tcp.onData.bind(tcp)]
  tcp.onData = (data) => {
    const bytes = flat(data)
    let at = 0
    while (
      at + LENGTH_BYTES < bytes.length &&
      noise.decoder.buffer.length === 0 &&
      isReadOut(tcp) &&
      isReadOut(noise)
    ) {
      const [start, length] = [at + LENGTH_BYTES, (bytes[at]! << 8) | bytes[at + 1]!]
      if (length <= TAG_BYTES || length > HEADER_BYTES + SMALL_BYTES + TAG_BYTES || start + length > bytes.length) break
      at = start + length
      try {
        openPacket(muxer, bytes.subarray(start, at))
      } catch (error) {
        return noise.abort(asError(error))
      }
    }
    if (at < bytes.length) onData(bytes.subarray(at))
  }
}

/** A bad frame ends the muxer, which tells the peer why. A packet that fails its check ends only the connection. */
function openPacket(muxer: Muxer, sealed: Uint8Array): void {
  const plain = muxer.maConn.handshake!.decrypt(sealed, sealed.subarray(0, -TAG_BYTES))
  try {
    muxer.onData(flat(plain))
  } catch (error) {
    muxer.abort(asError(error))
    throw error
  }
}

function deliverWholeFrames(muxer: Muxer): void {
  const onData = muxer.onData.bind(muxer)
  muxer.onData = (data) => {
    if (!(data instanceof Uint8Array) || !muxer.decoder.isIdle) return onData(data)
    let at = 0
    // In a data frame without flags, the version, the type and the flags are all zero.
    while (at + HEADER_BYTES < data.length && uint32At(data, at) === 0) {
      const [id, length, start] = [uint32At(data, at + 4), uint32At(data, at + 8), at + HEADER_BYTES]
      const stream = (muxer.streams as YamuxStream[]).find(({ streamId }) => streamId === id)
      if (stream === undefined || length === 0 || start + length > data.length) break
      if (length > stream.recvWindowCapacity || !isReadOut(stream) || stream.listenerCount('message') === 0) break
      at = start + length
      stream.recvWindowCapacity -= length
      stream.dispatchEvent(new StreamMessageEvent(new Uint8ArrayList(data.subarray(start, at))))
      stream.sendWindowUpdate()
    }
    if (at < data.length) onData(data.subarray(at))
  }
}

/** @param isPaced - the frames of such a stream must pass the pacer */
export function shortenStream(made: Stream, yamux: StreamMuxer, isPaced: () => boolean): void {
  const [stream, muxer, send] = [made as YamuxStream, yamux as Muxer, made.send.bind(made)]
  stream.send = (data) => {
    const length = data.byteLength
    const isSmall = length > 0 && length <= SMALL_BYTES && length <= stream.sendWindowCapacity - HEADER_BYTES
    if (!isSmall || !isSentOut(stream) || !isSentOut(muxer.maConn) || isPaced()) return send(data)
    const frame = Buffer.allocUnsafe(HEADER_BYTES + length)
    frame.writeUInt32BE(stream.getSendFlags(), 0)
    frame.writeUInt32BE(stream.streamId, 4)
    frame.writeUInt32BE(length, 8)
    frame.set(flat(data), HEADER_BYTES)
    stream.sendWindowCapacity -= length
    return muxer.send(frame)
  }
}
