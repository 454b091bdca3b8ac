import { codeOf } from '../../../../protocols/shared/errors.ts'
import { bearerOf, type Caller } from '../../../base/http/caller.ts'
import { onSharedAbort } from '../../../base/http/shared-abort.ts'
import { clientCertificateOf } from '../tokens/index.ts'
import type { Addresses } from './addresses.ts'
import { MAX_STREAMED_BYTES, type Backend, type StreamName, type UnaryMethods, type UnaryName } from './backend.ts'
import type { Call } from './call.ts'
import { METHODS, type MethodName } from './messages.ts'
import { clusterMethods } from './methods-cluster.ts'
import { kvMethods } from './methods-kv.ts'
import { keepAlive, leaseMethods } from './methods-lease.ts'
import { etcdError, grpcErrorOf, GrpcError, notServed } from './status.ts'
import { WatchStream } from './watch-stream.ts'

/** As in etcd, this is 512 KiB more than the largest request that the store takes. */
const MAX_MESSAGE_BYTES = 2_097_152
/** An election that is shorter than this many checks does not end the streams that require a leader. */
const LEADERLESS_CHECKS = 3

const BY_PATH = new Map(
  Object.entries(METHODS).map(([name, { service }]) => [`/${service}/${name}`, name as MethodName]),
)

export function methodAt(path: string | undefined): MethodName | undefined {
  return BY_PATH.get(path ?? '')
}

/** Authenticates calls and runs their methods. */
export class Router {
  readonly #backend: Backend
  readonly #unary: UnaryMethods<UnaryName>
  readonly #streams = new Set<Call>()
  #leaderless = 0

  constructor(backend: Backend, addresses: Addresses) {
    this.#backend = backend
    this.#unary = { ...kvMethods(backend), ...leaseMethods(backend), ...clusterMethods(backend, addresses) }
  }

  /** @param onAuthenticated - may throw to refuse the call */
  async serve(name: MethodName | undefined, call: Call, onAuthenticated: () => void): Promise<void> {
    if (name === undefined) throw notServed(`${call.headers[':path']}`)
    if (name === 'Authenticate') return this.#authenticate(call, onAuthenticated)
    // No byte of the request is read before its token is known to be valid.
    const caller = await this.#callerOf(call)
    onAuthenticated()
    this.#backend.node.api.stopping.throwIfAborted()
    if (requiresLeader(call) && !this.hasLeader) throw etcdError('E_NO_QUORUM')
    if (name === 'Watch' || name === 'LeaseKeepAlive') return this.#stream(name, caller, call)
    const { request, response } = METHODS[name]
    const message = request.decode(await call.request(MAX_MESSAGE_BYTES))
    const answer = await this.#unary[name](message as never, caller, call)
    if ('isLong' in answer && answer.isLong) await call.answerInPieces(response, answer)
    else call.answer(response.frame(answer))
  }

  /** Call this every second. */
  checkLeader(): void {
    this.#leaderless = this.hasLeader ? 0 : this.#leaderless + 1
    if (this.#leaderless < LEADERLESS_CHECKS) return
    for (const call of this.#streams) if (requiresLeader(call)) call.end(etcdError('E_NO_QUORUM'))
  }

  endStreams(): void {
    for (const call of this.#streams) call.end(etcdError('E_STOPPING'))
  }

  /** A light node does not know. Its requests and watches fail when the full node has no leader. */
  get hasLeader(): boolean {
    return this.#backend.node.cellState?.leadership.leader !== 0
  }

  /** etcd takes the token from either of two headers, and prefers it to a client certificate. */
  #callerOf({ headers: { token, authorization, origin }, socket }: Call): Promise<Caller> {
    const { api } = this.#backend.node
    const given = token ?? bearerOf(authorization) ?? authorization
    if (typeof given === 'string' && given !== '') return api.authenticate(given)
    if (origin === undefined && clientCertificateOf(socket) !== undefined) return api.authenticateConnection(socket)
    throw new GrpcError('InvalidArgument', 'etcdserver: user name is empty')
  }

  /** The password is one of the node's tokens, and the client gets it back as its session token. */
  async #authenticate(call: Call, onAuthenticated: () => void): Promise<void> {
    const { request, response } = METHODS.Authenticate
    const { password = '' } = request.decode(await call.request(MAX_STREAMED_BYTES))
    const caller = await this.#backend.node.api.authenticate(password).catch((error: unknown) => {
      if (codeOf(error) !== 'E_UNAUTHORIZED') throw error
      throw new GrpcError('InvalidArgument', 'etcdserver: authentication failed, invalid user ID or password')
    })
    onAuthenticated()
    call.answer(response.frame({ header: this.#backend.header(await this.#backend.revision(caller)), token: password }))
  }

  async #stream(name: StreamName, caller: Caller, call: Call): Promise<void> {
    const { ended } = caller
    ended?.throwIfAborted()
    const onTokenEnd = (): void => call.end(grpcErrorOf(ended!.reason))
    const stopListening = ended && onSharedAbort(ended, onTokenEnd)
    this.#streams.add(call)
    try {
      await (name === 'Watch'
        ? new WatchStream(this.#backend, caller, call).run()
        : keepAlive(this.#backend, caller, call))
      call.end()
    } finally {
      this.#streams.delete(call)
      stopListening?.()
    }
  }
}

function requiresLeader({ headers }: Call): boolean {
  return headers['hasleader'] === 'true'
}
