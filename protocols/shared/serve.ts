import type { Libp2p, PeerId, Stream } from '@libp2p/interface'
import { anySignal } from './any-signal.ts'
import { closing } from './closing.ts'
import { asError, CodedError } from './errors.ts'

export interface Serving {
  /** The most streams of one connection, in each direction. */
  maxStreams: number
  /** The time limit for a whole exchange; unlimited by default. */
  timeoutMs?: number
  /** Ends the answers that are under way. */
  stopped?: AbortSignal
  /** Reads the request and writes the answer. The signal also aborts when the peer leaves. */
  respond(stream: Stream, peer: PeerId, signal: AbortSignal): Promise<unknown>
  /** Is told why an exchange failed, before the stream is reset. */
  onError?(error: unknown, peer: PeerId): void
  /** Ends the stream of a failed exchange, in place of the reset. */
  fail?(stream: Stream, peer: PeerId, error: unknown, isStopping: boolean): Promise<void>
}

/**
 * Registers a protocol that has one exchange on each stream. The stream is closed when `respond` returns, and reset
 * when it throws. The caller removes the protocol with `libp2p.unhandle`.
 */
export async function serve(
  libp2p: Pick<Libp2p, 'handle'>,
  protocol: string | string[],
  serving: Serving,
): Promise<void> {
  const { maxStreams, timeoutMs, stopped } = serving
  async function onStream(stream: Stream, peer: PeerId): Promise<void> {
    const deadline = timeoutMs === undefined ? undefined : AbortSignal.timeout(timeoutMs)
    const signal = anySignal([closing(stream), deadline, stopped].filter((one) => one !== undefined))
    try {
      await serving.respond(stream, peer, signal)
      await stream.close({ signal })
    } catch (error) {
      serving.onError?.(error, peer)
      if (serving.fail === undefined) stream.abort(asError(error))
      else await serving.fail(stream, peer, error, stopped?.aborted === true)
    }
  }
  await libp2p.handle(protocol, (stream, { remotePeer }) => onStream(stream, remotePeer), {
    maxInboundStreams: maxStreams,
    maxOutboundStreams: maxStreams,
    runOnLimitedConnection: true,
  })
}

export interface Handler {
  start(): Promise<void>
  /** Ends the answers under way; idempotent. */
  stop(): Promise<void>
}

/** Wraps `serve` in a service that can be stopped and started again. */
export function createHandler(
  libp2p: Pick<Libp2p, 'handle' | 'unhandle'>,
  protocol: string | string[],
  serving: Omit<Serving, 'stopped'>,
): Handler {
  let stopped: AbortController | undefined
  return {
    async start() {
      stopped = new AbortController()
      await serve(libp2p, protocol, { ...serving, stopped: stopped.signal })
    },
    async stop() {
      stopped?.abort(new CodedError('E_STOPPING', 'the node is stopping'))
      await libp2p.unhandle(protocol)
    },
  }
}
