import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'

/** `lines` is JSON-RPC with one message on each line. It is offered only on the Unix socket. */
export type RawProtocol = 'http2' | 'lines'

/** A connection that a feature takes over. The feature must authenticate its client and bound what it reads. */
export interface RawConnection {
  /** The socket is paused, and its first bytes are still unread. */
  socket: Socket
  /**
   * Moves an authenticated connection to the pool of long-lived connections. Until then, the listener may close it to
   * make room for others.
   *
   * @returns false if that pool is full
   */
  keep(): boolean
}

/** For each protocol, a function that loads its server. It resolves to undefined if this node's role has none. */
export type Takeovers = Partial<Record<RawProtocol, () => Promise<((connection: RawConnection) => void) | undefined>>>

/**
 * Answers a TLS handshake on a port that has no certificate of its own. If there is none to offer, it resolves to
 * undefined and leaves the socket as it is. It rejects if the handshake fails.
 */
export type Secure = (socket: Socket) => Promise<TLSSocket | undefined>

type Protocol = RawProtocol | 'http1' | 'tls'

/** The type of a TLS handshake record (RFC 8446 §5.1). */
const TLS_START = 22
/** The start of the HTTP/2 preface (RFC 9113 §3.4). No HTTP/1.1 method is called PRI. */
const HTTP2_START = 'PRI '
const TIMED_OUT = 'HTTP/1.1 408 Request Timeout\r\nConnection: close\r\nContent-Length: 0\r\n\r\n'

/** @returns undefined if more bytes are needed */
export function protocolOf(bytes: Buffer): Protocol | undefined {
  if (bytes[0] === TLS_START) return 'tls'
  const start = bytes.toString('latin1', 0, HTTP2_START.length)
  if (start === HTTP2_START) return 'http2'
  if (HTTP2_START.startsWith(start)) return undefined
  return start.startsWith('{') ? 'lines' : 'http1'
}

/**
 * Reads just enough to tell the protocol, puts it back, and leaves the socket paused.
 *
 * @param done - gets undefined if the connection has ended or timed out first
 */
export function readProtocol(socket: Socket, timeoutMs: number, done: (protocol: Protocol | undefined) => void): void {
  let seen: Buffer | undefined
  const finish = (protocol?: Protocol): void => {
    clearTimeout(timer)
    socket.off('data', onData).off('end', abandon).off('close', abandon)
    done(protocol)
  }
  const abandon = (): void => {
    socket.destroy()
    finish()
  }
  const onError = (): void => void socket.destroy()
  const onData = (chunk: Buffer): void => {
    seen = seen === undefined ? chunk : Buffer.concat([seen, chunk])
    const protocol = protocolOf(seen)
    if (protocol === undefined) return
    socket.pause().off('error', onError).unshift(seen)
    finish(protocol)
  }
  const timer = setTimeout(() => socket.end(TIMED_OUT, abandon).off('data', onData), timeoutMs)
  socket.on('data', onData).on('end', abandon).on('close', abandon).on('error', onError)
}
