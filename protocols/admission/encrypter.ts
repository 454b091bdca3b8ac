import {
  serviceCapabilities,
  type ConnectionEncrypter,
  type MessageStream,
  type PeerId,
  type SecureConnectionOptions,
  type SecuredConnection,
} from '@libp2p/interface'
import { anySignal } from '../shared/any-signal.ts'
import { codeOf, messageOf } from '../shared/errors.ts'
import { messageCodec, welcomeCodec } from './codec.ts'
import { ADMISSION_TIMEOUT_MS, REFUSAL_LINGER_MS } from './constants.ts'
import { introduce, receive } from './exchange.ts'
import { askToForward, JoinerForwarded } from './forward.ts'
import { MessageChannel, PeerRefused } from './message-channel.ts'
import { Challenge, refusalError, REFUSALS, refuse } from './refusals.ts'
import type { Admission, AdmissionHost } from './types.ts'

export interface AdmissionEncrypterInit {
  /** NOISE_ADMISSION_PROTOCOL or TLS_ADMISSION_PROTOCOL, to match the inner encrypter. */
  protocol: string
  /** For the inner handshake and the exchange together, milliseconds. */
  timeoutMs?: number
}

type Secure = (connection: MessageStream, options: SecureConnectionOptions) => Promise<SecuredConnection>

/**
 * Wraps an encrypter so that a connection exists only between two nodes that have admitted each
 * other (spec.md): libp2p serves every protocol as soon as a connection is encrypted, so admission
 * stands between the encryption and the muxer.
 *
 * A refusal is thrown on both sides with its code in the message, since the upgrader keeps nothing
 * else; `refusalFrom` reads it back. `inboundUpgradeTimeout` of the connection manager must not be
 * under `timeoutMs`.
 */
export function admissionEncrypter<Components>(
  inner: (components: Components) => ConnectionEncrypter,
  host: AdmissionHost,
  init: AdmissionEncrypterInit,
): (components: Components) => ConnectionEncrypter {
  return (components) => new AdmissionEncrypter(inner(components), host, init)
}

class AdmissionEncrypter implements ConnectionEncrypter {
  readonly protocol: string
  readonly [Symbol.toStringTag] = 'kairos/admission'
  readonly [serviceCapabilities] = ['@libp2p/connection-encryption']
  readonly #inner: ConnectionEncrypter
  readonly #host: AdmissionHost
  readonly #timeoutMs: number

  constructor(inner: ConnectionEncrypter, host: AdmissionHost, init: AdmissionEncrypterInit) {
    this.protocol = init.protocol
    this.#inner = inner
    this.#host = host
    this.#timeoutMs = init.timeoutMs ?? ADMISSION_TIMEOUT_MS
  }

  secureInbound(connection: MessageStream, options: SecureConnectionOptions = {}): Promise<SecuredConnection> {
    const secure: Secure = (connection, options) => this.#inner.secureInbound(connection, options)
    return this.#secure(secure, connection, options, (secured, signal) => {
      const line = new MessageChannel(secured.connection, messageCodec, signal)
      return { line, admission: receive(line, this.#host, secured.remotePeer) }
    })
  }

  async secureOutbound(connection: MessageStream, options: SecureConnectionOptions = {}): Promise<SecuredConnection> {
    const { via } = this.#host
    if (via === undefined) return this.#introduce(connection, options)
    // Two handshakes, one inside the other: the outer one with the relay and the inner one with the member.
    const bare = { ...options, skipStreamMuxerNegotiation: true }
    const secure: Secure = (connection, options) => this.#inner.secureOutbound(connection, options)
    const outer = await this.#secure(secure, connection, bare, (secured, signal) => {
      const line = new MessageChannel(secured.connection, messageCodec, signal)
      const asked = askToForward(line, { pass: via.pass, to: via.to.toString() })
      return { line, admission: asked.then(() => undefined) }
    })
    const inner = await this.#introduce(outer.connection, { ...bare, remotePeer: via.to })
    await hangUp(inner.connection, REFUSAL_LINGER_MS)
    throw new JoinerForwarded('the exchange through the relay is over')
  }

  #introduce(connection: MessageStream, options: SecureConnectionOptions): Promise<SecuredConnection> {
    const secure: Secure = (connection, options) => this.#inner.secureOutbound(connection, options)
    return this.#secure(secure, connection, options, (secured, signal) => {
      const hello = this.#host.hello()
      const codec = hello.ticket === undefined ? messageCodec : welcomeCodec
      const line = new MessageChannel(secured.connection, codec, signal)
      return { line, admission: introduce(line, this.#host, secured.remotePeer, hello) }
    })
  }

  async #secure(
    secure: Secure,
    connection: MessageStream,
    options: SecureConnectionOptions,
    exchange: (
      secured: SecuredConnection,
      signal: AbortSignal,
    ) => { line: MessageChannel; admission: Promise<Admission | undefined> },
  ): Promise<SecuredConnection> {
    const timeout = AbortSignal.timeout(this.#timeoutMs)
    const signal = options.signal === undefined ? timeout : anySignal([options.signal, timeout])
    let secured: SecuredConnection
    try {
      secured = await secure(connection, { ...options, signal })
    } catch (error) {
      if (!timeout.aborted) throw error
      throw this.#cut(connection)
    }
    const { line, admission } = exchange(secured, signal)
    try {
      const admitted = await admission
      if (admitted !== undefined) this.#host.accepted(secured.remotePeer, admitted)
    } catch (error) {
      if (error instanceof JoinerForwarded) throw error
      // The dial was cancelled or the upgrader gave up, which is not the peer's fault.
      if (options.signal?.aborted === true && !timeout.aborted) throw error
      throw await this.#end(line, secured, timeout.aborted ? refuse('E_ADMISSION_TIMEOUT') : error)
    }
    line.release()
    return secured
  }

  /** A peer that stalls inside the inner handshake reads nothing, so it is told nothing. */
  #cut(connection: MessageStream): Error {
    const error = refusalError('E_ADMISSION_TIMEOUT', 'local')
    connection.abort(error)
    this.#report('E_ADMISSION_TIMEOUT', 'local', error.message)
    return error
  }

  /** Closes a connection that was not admitted and says what to throw. */
  async #end(line: MessageChannel, { connection, remotePeer }: SecuredConnection, error: unknown): Promise<Error> {
    if (error instanceof PeerRefused) {
      if (error.challenge !== undefined) this.#host.challenged?.(error.challenge)
      const refused = refusalError(error.code, 'remote', error.detail)
      await hangUp(connection, REFUSAL_LINGER_MS)
      this.#report(error.code, 'remote', refused.message, remotePeer)
      return refused
    }
    // The connection broke, so this is not a refusal.
    if (connection.status !== 'open') return error instanceof Error ? error : new Error(messageOf(error))
    const code = tellable(error)
    // A peer that has already timed out gets no time to hang up.
    const lingerMs = code === 'E_ADMISSION_TIMEOUT' ? 0 : REFUSAL_LINGER_MS
    await line.turnAway(code, lingerMs, error instanceof Challenge ? error.bytes : undefined)
    await hangUp(connection, REFUSAL_LINGER_MS)
    const refused = refusalError(code, 'local', code === codeOf(error) ? messageOf(error) : undefined, error)
    const cause = error instanceof Error && code === codeOf(error) ? error.cause : error
    this.#report(code, 'local', refused.message, remotePeer, cause)
    return refused
  }

  #report(code: string, side: 'local' | 'remote', message: string, remote?: PeerId, cause?: unknown): void {
    this.#host.refused({
      ...(remote === undefined ? {} : { peerId: remote.toString() }),
      code,
      side,
      message,
      ...(cause !== undefined && { cause: messageOf(cause) }),
    })
  }
}

/** Hides the details of local failures. The peer learns only that this node cannot serve it. */
function tellable(error: unknown): string {
  const code = codeOf(error)
  return Object.hasOwn(REFUSALS, code) ? code : 'E_ADMISSION_UNAVAILABLE'
}

/** This must finish before the upgrader sees the refusal, because the upgrader resets what is still open. */
async function hangUp(connection: MessageStream, withinMs: number): Promise<void> {
  try {
    await connection.close({ signal: AbortSignal.timeout(withinMs) })
  } catch (error) {
    connection.abort(error instanceof Error ? error : new Error(messageOf(error)))
  }
}
