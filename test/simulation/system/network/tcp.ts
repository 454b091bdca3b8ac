/** Replaces listening and connecting in `node:net`. */
import { constants } from 'node:fs'
import net from 'node:net'
import { addAbortSignal } from 'node:stream'
import tls from 'node:tls'
import type { Inode } from '../disk/inode.ts'
import { create, locate, lookUp } from '../disk/tree.ts'
import { after, count, LOOPBACK, Scope, state, unsimulated } from '../kernel.ts'
import { forbid, replace, type ErrorCode } from '../patch.ts'
import { linkBetween } from './links.ts'
import { ANY_HOST, isLoopback, machinesByHost, nextFreePort, Ports, resolveHost, socketError } from './ports.ts'
import type { Binding } from './ports.ts'
import { RETRANSMIT_MS, Socket } from './socket.ts'

const CALL_MS = 0.05
/** Linux gives up a connection attempt after this time. */
const CONNECT_TIMEOUT_MS = 127_000

/** With the private members that `close` uses. */
type Server = net.Server & {
  allowHalfOpen: boolean
  _handle: object
  _connections: number
  _emitCloseIfDrained(): void
}

const ports = new Ports<Server>()
const unixSockets = new Map<Inode | undefined, Binding<Server>>()

export const parseArguments = (args: unknown[]): [any, (() => void) | null] => (net as any)._normalizeArgs(args)

function accept({ listener: server, scope }: Binding<Server>, client: Socket): void {
  const socket = Object.assign(
    scope.runInAsyncScope(() => new Socket(server.allowHalfOpen)),
    { server, localAddress: client.remoteAddress, localPort: client.remotePort },
    { remoteAddress: client.localAddress, remotePort: client.localPort },
  )
  client.pairWith(socket)
  socket.once('connect', () => {
    if (!server.listening || server._connections >= server.maxConnections) return void socket.resetAndDestroy()
    server._connections++
    socket.once('close', () => {
      server._connections--
      server._emitCloseIfDrained()
    })
    server.emit('connection', socket)
  })
}

function dialPath(socket: Socket, path: string): void {
  const file = lookUp(path)
  const binding = unixSockets.get(file)
  if (binding !== undefined) accept(binding, socket)
  else socket.destroy(socketError(file === undefined ? 'ENOENT' : 'ECONNREFUSED', 'connect', path))
}

function dialPort(socket: Socket, host: string, port: number, deadlineMs = state.nowMs + CONNECT_TIMEOUT_MS): void {
  if (socket.destroyed) return
  if (net.isIP(host) === 0) unsimulated(`the lookup of ${host}`)
  const fail = (code: ErrorCode): void => void socket.destroy(socketError(code, 'connect', `${host}:${port}`))
  const from = socket.scope.owner.machine
  const binding = ports.find(from, host, port)
  const to = binding?.scope.owner.machine ?? (isLoopback(host) ? from : machinesByHost.get(host))
  if (to === undefined) return fail('ENETUNREACH')
  const link = linkBetween(from, to)
  if (!link.isLocal && (to.isOff || link.isCut || linkBetween(to, from).isCut)) {
    if (state.nowMs >= deadlineMs) return fail('ETIMEDOUT')
    after(RETRANSMIT_MS, 'connect', () => dialPort(socket, host, port, deadlineMs))
  } else if (binding === undefined) after(link.transmit(0), 'connect', () => fail('ECONNREFUSED'))
  else {
    Object.assign(socket, {
      localAddress: isLoopback(host) ? LOOPBACK : from.host,
      remoteAddress: host,
      remotePort: port,
    })
    accept(binding, socket)
  }
}

function connect(...args: unknown[]): Socket {
  const [{ path, host, port, localPort, signal, timeout, allowHalfOpen }, onConnect] = parseArguments(args)
  const socket = new Socket(allowHalfOpen).setTimeout(timeout ?? 0)
  after(CALL_MS, 'connect', () => {
    if (socket.destroyed || !socket.scope.owner.survivesCall()) return
    if (path) return dialPath(socket, path)
    socket.localPort = localPort ?? nextFreePort()
    dialPort(socket, resolveHost(host), Number(port))
  })
  if (signal !== undefined) addAbortSignal(signal, socket)
  return onConnect === null ? socket : socket.once('connect', onConnect)
}

/** @returns the handle of the server */
function bindPath(binding: Binding<Server>, path: string) {
  if (locate(path, 'listen').inode !== undefined) throw socketError('EADDRINUSE', 'listen', path)
  const { inode, directory, name } = create(path, constants.S_IFSOCK | 0o777, 'listen')
  unixSockets.set(inode, binding)
  return {
    release(): void {
      unixSockets.delete(inode)
      // A killed process leaves the file behind.
      if (!binding.scope.owner.isDead) directory.setEntry(name, undefined)
    },
  }
}

/** @returns the handle of the server */
function bindPort(binding: Binding<Server>) {
  const { host, port } = binding
  const refusal = ports.bind(binding)
  if (refusal !== undefined) throw socketError(refusal, 'listen', `${host}:${port}`)
  return {
    release: () => ports.release(binding),
    getsockname: (into: object) => void Object.assign(into, { address: host, family: 'IPv4', port }),
  }
}

function listen(this: Server, ...args: unknown[]): Server {
  const [{ path, port, host = ANY_HOST }, onListening] = parseArguments(args)
  const binding = { host: resolveHost(host), port: Number(port) || nextFreePort(), scope: new Scope(), listener: this }
  const { owner } = binding.scope
  if (!owner.survivesCall()) return this
  try {
    const handle = path === undefined ? bindPort(binding) : bindPath(binding, path)
    const close = () => owner.held.delete(this) && handle.release()
    owner.held.set(this, close)
    Object.assign(this, { _pipeName: path, _handle: { ...handle, close, ref() {}, unref() {} } })
    process.nextTick(() => this.emit('listening'))
  } catch (error) {
    process.nextTick(() => this.emit('error', error))
  }
  return onListening === null ? this : this.once('listening', onListening)
}

/** OpenSSL draws its own random bytes. A lane is refused as by a firewall, and its blocks then travel through libp2p. */
function connectTls(options: tls.ConnectionOptions): Socket {
  if (options.pskCallback === undefined) unsimulated('TLS')
  count('absent: lane')
  const socket = new Socket()
  after(CALL_MS, 'connect', () => socket.destroy(socketError('ECONNREFUSED', 'connect')))
  return socket
}

export function simulateTcp(): void {
  replace(net, { connect, createConnection: connect })
  replace(net.Server.prototype, { listen })
  replace(tls, { connect: connectTls })
  forbid(net.Socket.prototype, 'net.Socket', ['connect'])
  forbid(tls.TLSSocket.prototype, 'TLSSocket', ['_init'])
}
