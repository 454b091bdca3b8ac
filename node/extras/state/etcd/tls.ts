import type { Socket } from 'node:net'
import type { Server, TLSSocket } from 'node:tls'
import { command, suggest } from '../../../../protocols/shared/advice.ts'
import { warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { TLS } from '../../../base/http/port.ts'
import { AUTHORITY, authorities, tokens } from '../tokens/index.ts'

const LIFETIME_MS = 30 * 86_400_000
const RENEW_MS = 86_400_000

type Node = Pick<NodeContext, 'cellState' | 'clock' | 'load'>

/**
 * Answers TLS handshakes with a certificate from the cell's authority. The certificate is kept only in memory. A
 * handshake renews it when it is a day old, or when the node's addresses or the authority have changed. While the time
 * is unconfirmed, the certificate covers both known times.
 */
export class ServerTls {
  readonly #node: Node
  readonly #hosts: () => string[]
  /** The handshakes in progress, by `endsOf` their connections. */
  readonly #waiting = new Map<string, (socket: TLSSocket) => void>()
  #current: { basis: string; madeAt: number[]; server: Promise<Server | undefined> } | undefined

  constructor(node: Node, hosts: () => string[]) {
    this.#node = node
    this.#hosts = hosts
  }

  async secure(socket: Socket): Promise<TLSSocket | undefined> {
    const server = this.#node.cellState && (await this.#server())
    if (server === undefined || socket.destroyed) return undefined
    const { promise, resolve, reject } = Promise.withResolvers<TLSSocket>()
    const ends = endsOf(socket)
    this.#waiting.set(ends, resolve)
    socket.once('close', () => reject(new Error('the connection ended during the handshake')))
    server.emit('connection', socket)
    return promise.finally(() => this.#waiting.delete(ends))
  }

  /** Says why `etcd.port` accepts no connection. */
  check(): Finding[] {
    const { cellState } = this.#node
    if (cellState === undefined)
      return [
        warning('etcd', 'only a full node serves etcd.port', 'remove etcd.port, and use the API port with a token'),
      ]
    if (authorities.get(cellState.tree, AUTHORITY) !== undefined) return []
    const remedy = suggest`issue the first one with ${command('token create', ['NAME', '--allow', 'kv.read', '--allow', 'kv.write', '--certificate', 'DIR'], { if: 'chosen' })}`
    return [warning('etcd', 'etcd.port accepts no connection, because the cell has no certificates yet', remedy)]
  }

  #server(): Promise<Server | undefined> {
    const { clock } = this.#node
    const [hosts, times] = [this.#hosts(), [clock.earliest(), clock.latest()]]
    const basis = [authorities.get(this.#node.cellState!.tree, AUTHORITY)?.cert, ...hosts].join()
    const isRecent = (made: number, at: number): boolean => Math.abs(times[at]! - made) < RENEW_MS
    if (this.#current?.basis === basis && this.#current.madeAt.every(isRecent)) return this.#current.server
    const current = { basis, madeAt: times, server: this.#create(hosts, clock.latest() + LIFETIME_MS) }
    const forget = (): void => {
      if (this.#current === current) this.#current = undefined
    }
    this.#current = current
    current.server.then((server) => server ?? forget(), forget)
    return current.server
  }

  async #create(hosts: string[], expires: number): Promise<Server | undefined> {
    const files = await (await this.#node.load(tokens)).certifyServer(hosts, expires)
    if (files === undefined) return undefined
    const { createServer } = await import('node:tls')
    const server = createServer({
      ...files,
      // A client may send a token instead. Each call checks the certificate against the cell's record of tokens.
      requestCert: true,
      rejectUnauthorized: false,
      // Browsers and curl offer both and must get HTTP/1.1; gRPC offers only h2.
      ALPNProtocols: ['http/1.1', 'h2'],
      ...TLS,
    })
    server.on('tlsClientError', (_, socket) => socket.destroy())
    return server.on('secureConnection', (socket) => {
      // A connection must keep the certificate with which it began.
      socket.disableRenegotiation()
      const resolve = this.#waiting.get(endsOf(socket.on('error', () => socket.destroy())))
      if (resolve === undefined) socket.destroy()
      else resolve(socket)
    })
  }
}

/** Node does not tell which connection a TLS socket wraps, but both have the same addresses. */
function endsOf({ localAddress, localPort, remoteAddress, remotePort }: Socket): string {
  return [localAddress, localPort, remoteAddress, remotePort].join()
}
