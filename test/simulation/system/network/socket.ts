/** One end of a TCP connection or a Unix socket. It lies below libp2p, so Noise, yamux and the node's patches run too. */
import { Duplex } from 'node:stream'
import { after, Scope, state, trace, type Hardware } from '../kernel.ts'
import type { Meter } from '../meter.ts'
import { linkBetween, type Link } from './links.ts'
import { socketError } from './ports.ts'

export const RETRANSMIT_MS = 1000
/** A writer must wait while a slow link has more than this to send. */
const SEND_BUFFER_MS = 200

type Packet = Buffer | 'open' | 'end' | 'reset'

/** One direction of a connection. It outlives its sockets, and so must not keep the memory of a dead process. */
class Wire {
  readonly link: Link
  readonly from: Hardware
  readonly #coming: { atMs: number; packet: Packet }[] = []
  receiver: Socket | undefined

  constructor(sender: Socket, receiver: Socket) {
    this.from = sender.scope.owner.machine
    this.link = linkBetween(this.from, receiver.scope.owner.machine)
    this.receiver = receiver
  }

  send(packet: Packet): void {
    if (this.receiver === undefined) return
    const delayMs = this.link.transmit(typeof packet === 'string' ? 0 : packet.length)
    if (this.#coming.push({ atMs: state.nowMs + delayMs, packet }) === 1) this.#deliverAfter(delayMs)
  }

  loseUndelivered(): void {
    this.#coming.length = 0
  }

  #deliverAfter(ms: number): void {
    after(Math.max(0, ms), 'packet', this.#deliver, this.receiver!.scope)
  }

  readonly #deliver = (): void => {
    if (this.receiver === undefined || this.#coming.length === 0) return
    if (this.link.isCut || (this.from.isOff && !this.link.isLocal)) return this.#deliverAfter(RETRANSMIT_MS)
    const { packet } = this.#coming.shift()!
    if (this.#coming.length > 0) this.#deliverAfter(this.#coming[0]!.atMs - state.nowMs)
    this.receiver.receive(packet)
  }
}

export class Socket extends Duplex {
  readonly scope = new Scope()
  connecting = true
  localAddress: string | undefined
  localPort: number | undefined
  remoteAddress: string | undefined
  remotePort: number | undefined
  remoteFamily = 'IPv4'
  bytesRead = 0
  bytesWritten = 0
  timeout = 0
  #outgoing: Wire | undefined
  #incoming: Wire | undefined
  #meter: Meter | undefined
  #idle: NodeJS.Timeout | undefined

  constructor(allowHalfOpen = false) {
    super({ allowHalfOpen })
    this.scope.owner.held.set(this, () => this.#hangUp(this.readableLength > 0 ? 'reset' : 'end'))
  }

  /** Both sockets emit `connect` when the handshake reaches them. */
  pairWith(other: Socket): void {
    this.#outgoing = other.#incoming = new Wire(this, other)
    this.#incoming = other.#outgoing = new Wire(other, this)
    this.#outgoing.send('open')
    this.#incoming.send('open')
  }

  receive(packet: Packet): void {
    this.#idle?.refresh()
    if (packet === 'open') {
      this.connecting = false
      if (!this.#outgoing!.link.isLocal) this.#meter = this.scope.owner.machine.meter
      this.#meter?.noteOpened()
      this.emit('connect')
    } else if (packet === 'reset') this.destroy(socketError('ECONNRESET', 'read'))
    else if (packet === 'end') {
      this.push(null)
      this.read(0)
    } else if (this.scope.owner.survivesCall()) {
      this.bytesRead += packet.length
      this.#meter?.noteReceived(packet.length)
      this.push(packet)
    }
  }

  #hangUp(packet: 'end' | 'reset'): void {
    const outgoing = this.#outgoing
    if (outgoing === undefined || this.#incoming?.receiver === undefined) return
    this.#incoming.receiver = undefined
    this.#meter?.noteClosed()
    if (outgoing.from.isOff && !outgoing.link.isLocal) outgoing.loseUndelivered()
    else outgoing.send(packet)
  }

  override _read(): void {}

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    if (this.connecting) return void this.once('connect', () => this._writev(chunks, done))
    if (!this.scope.owner.survivesCall()) return
    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk))
    const { link, receiver } = this.#outgoing!
    trace('sends', bytes)
    this.#meter?.noteSent(bytes.length)
    this.bytesWritten += bytes.length
    this.#idle?.refresh()
    if (receiver !== undefined) this.#outgoing!.send(bytes)
    else if (!link.isCut) this.#incoming!.send('reset')
    if (link.backlogMs > SEND_BUFFER_MS) after(link.backlogMs - SEND_BUFFER_MS, 'drain', done, this.scope)
    else done()
  }

  override _final(done: () => void): void {
    if (this.connecting) return void this.once('connect', () => this._final(done))
    if (!this.scope.owner.isDead) this.#outgoing!.send('end')
    done()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    clearTimeout(this.#idle)
    this.scope.owner.held.delete(this)
    this.#hangUp('end')
    done(error)
  }

  setTimeout(ms: number, listener?: () => void): this {
    clearTimeout(this.#idle)
    this.timeout = ms
    this.#idle = ms > 0 && !this.destroyed ? setTimeout(() => this.emit('timeout'), ms) : undefined
    if (listener === undefined) return this
    return ms > 0 ? this.once('timeout', listener) : this.off('timeout', listener)
  }

  resetAndDestroy(): this {
    this.#hangUp('reset')
    return this.destroy()
  }

  destroySoon(): void {
    this.end(() => this.destroy())
  }

  address = () => ({ address: this.localAddress, family: 'IPv4', port: this.localPort })
  setNoDelay = (): this => this
  setKeepAlive = (): this => this
  ref = (): this => this
  unref = (): this => this
}
