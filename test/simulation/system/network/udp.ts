/** Replaces `node:dgram`. The network carries no multicast, so mDNS and UPnP find nobody. */
import dgram from 'node:dgram'
import { EventEmitter } from 'node:events'
import { after, LOOPBACK, Scope, trace } from '../kernel.ts'
import { forbid, replace, type AnyFunction } from '../patch.ts'
import { linkBetween } from './links.ts'
import { ANY_HOST, isLoopback, nextFreePort, Ports, resolveHost, socketError, type Binding } from './ports.ts'
import { parseArguments } from './tcp.ts'

const ports = new Ports<DatagramSocket>()

class DatagramSocket extends EventEmitter {
  readonly #scope = new Scope()
  #binding: Binding<DatagramSocket> | undefined

  bind(...args: unknown[]): this {
    const [{ port, address = ANY_HOST, host = address }, onListening] = parseArguments(args)
    if (!this.#scope.owner.survivesCall()) return this
    const binding = { host, port: port || nextFreePort(), scope: this.#scope, listener: this }
    const refusal = ports.bind(binding)
    if (refusal === undefined) {
      this.#binding = binding
      this.#scope.owner.held.set(this, () => ports.release(binding))
      process.nextTick(() => this.emit('listening'))
    } else process.nextTick(() => this.emit('error', socketError(refusal, 'bind', `${host}:${port}`)))
    return onListening === null ? this : this.once('listening', onListening)
  }

  send(packet: Uint8Array, ...rest: any[]): void {
    if (this.#binding === undefined) this.bind(0)
    if (!this.#scope.owner.survivesCall()) return
    if (typeof rest.at(-1) === 'function') process.nextTick(rest.pop(), null)
    const [offset, length] = rest.length > 2 ? rest.splice(0, 2) : [0, Infinity]
    const bytes = Buffer.from(packet).subarray(offset, offset + length)
    const [port, host, from] = [rest[0], resolveHost(rest[1]), this.#scope.owner.machine]
    trace('sends', bytes)
    const to = ports.find(from, host, port)
    if (to === undefined) return
    const link = linkBetween(from, to.scope.owner.machine)
    if (link.isCut) return
    const sender = { ...this.address(), address: isLoopback(host) ? LOOPBACK : from.host, size: bytes.length }
    after(link.transmit(bytes.length), 'datagram', () => to.listener.emit('message', bytes, sender), to.scope)
  }

  close(done?: () => void): void {
    if (this.#scope.owner.held.delete(this)) ports.release(this.#binding!)
    this.removeAllListeners('message')
    if (done !== undefined) this.once('close', done)
    process.nextTick(() => this.emit('close'))
  }

  address = () => ({ address: this.#binding?.host, family: 'IPv4', port: this.#binding?.port })
  ref = (): this => this
  unref = (): this => this
  addMembership(): void {}
  dropMembership(): void {}
  setMulticastInterface(): void {}
  setMulticastLoopback(): void {}
  setMulticastTTL(): void {}
}

function createSocket(_options: unknown, onMessage?: AnyFunction): DatagramSocket {
  const socket = new DatagramSocket()
  return onMessage === undefined ? socket : socket.on('message', onMessage)
}

export function simulateUdp(): void {
  replace(dgram, { createSocket })
  forbid(dgram.Socket.prototype, 'dgram.Socket', ['bind'])
  forbid(DatagramSocket.prototype, 'dgram.Socket', ['connect'])
}
