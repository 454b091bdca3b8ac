// libp2p waits a round trip for a peer to confirm the protocol of a new stream. An eager stream sends its request together
// with the name of the protocol, as go-libp2p does. The bytes are the same, so every peer understands it.
import type { Libp2p, PeerId, Stream, StreamMuxer } from '@libp2p/interface'
import { readFrames, sendFrames, type FrameOptions } from './frames.ts'
import { openStream } from './open-stream.ts'

const HEADER = '/multistream/1.0.0'
const unconfirmed = new WeakSet<Stream>()

/** libp2p negotiates only for a stream that has no protocol yet, and applies its limits and middleware either way. */
export function allowEagerStreams(muxer: StreamMuxer): void {
  const create = muxer.createStream.bind(muxer)
  muxer.createStream = async (options) => {
    const stream = await create(options)
    if (options?.protocol === undefined || !('isEager' in options)) return stream
    unconfirmed.add(stream)
    return Object.assign(stream, { protocol: options.protocol })
  }
}

/** Only `sendRequest` may write to the stream first. */
export function openEagerStream(libp2p: Libp2p, peer: PeerId, protocol: string, signal: AbortSignal): Promise<Stream> {
  const options = { signal, isEager: true }
  return openStream(libp2p, peer, protocol, options)
}

/**
 * Sends the only frame of this end, and closes the end once the peer has confirmed the protocol. An earlier close would
 * make libp2p drop the request.
 *
 * @returns the frames of the answer
 * @throws an error that `isUnsupported` knows, and those of `readFrames`
 */
export async function sendRequest(
  stream: Stream,
  request: Uint8Array,
  options: FrameOptions & { signal: AbortSignal },
): Promise<AsyncIterable<Uint8Array>> {
  const lines = (unconfirmed.has(stream) ? [HEADER, stream.protocol] : []).map((line) => `${line}\n`)
  const frames = readFrames(stream, options)
  // It listens before it asks, so that no answer is missed.
  const read = (): Promise<IteratorResult<Uint8Array>> => {
    const frame = frames.next()
    frame.catch(() => undefined)
    return frame
  }
  let next = read()
  sendFrames(stream, [...lines.map((line) => new TextEncoder().encode(line)), request])
  for (const line of lines) {
    const { done, value } = await next
    if (done === true) throw new Error('the stream ended before the peer had confirmed its protocol')
    if (new TextDecoder().decode(value) !== line)
      throw Object.assign(new Error(`the peer refuses ${stream.protocol}`), { name: 'UnsupportedProtocolError' })
    next = read()
  }
  // A stream that is broken shows in its frames.
  await stream.close({ signal: options.signal }).catch(() => undefined)
  return resume(next, frames)
}

/** Yields the frames of a reader whose first frame was already requested. */
async function* resume(
  first: Promise<IteratorResult<Uint8Array>>,
  frames: AsyncGenerator<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  try {
    const result = await first
    if (result.done === true) return
    yield result.value
    yield* frames
  } finally {
    await frames.return(undefined)
  }
}
