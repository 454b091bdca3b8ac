// Importing this file makes the process count what each of its nodes does.
import { AsyncLocalStorage } from 'node:async_hooks'
import crypto from 'node:crypto'
import { Server as HttpServer } from 'node:http'
import { syncBuiltinESMExports } from 'node:module'
import { Server, Socket } from 'node:net'
import { ClassicLevel } from 'classic-level'
import { hold, stir } from './clock.ts'

export interface Counts {
  /** Writes to a peer's socket. A node writes all that it has for a peer once in a turn of the event loop. */
  messages: number
  /** Sent and received, with encryption and framing but without the headers of TCP. */
  bytes: number
  checks: number
  /** Database writes that wait for the disk. */
  syncs: number
  /** The most that were open at once. */
  connections: number
}

const current = new AsyncLocalStorage<Meter>()
const owners = new WeakMap<object, Meter>()

export class Meter {
  counts: Counts = { messages: 0, bytes: 0, checks: 0, syncs: 0, connections: 0 }
  #open = 0

  /** Counts everything that follows from this call. */
  run<T>(work: () => T): T {
    return current.run(this, work)
  }

  reset(): void {
    this.counts = { messages: 0, bytes: 0, checks: 0, syncs: 0, connections: this.#open }
  }

  adopt(socket: Socket): void {
    owners.set(socket, this)
    this.counts.connections = Math.max(this.counts.connections, ++this.#open)
    socket.once('close', () => this.#open--)
  }
}

type Method = (...args: any[]) => any

function wrap(target: object, name: string, around: (self: any, args: any[], call: () => unknown) => unknown): void {
  const methods = target as Record<string, Method>
  const method = methods[name]!
  methods[name] = function (this: unknown, ...args) {
    return around(this, args, () => method.apply(this, args))
  }
}

function add(meter: Meter | undefined, name: keyof Counts, amount = 1): void {
  if (meter !== undefined) meter.counts[name] += amount
}

wrap(Server.prototype, 'listen', (server, _args, call) => {
  const meter = current.getStore()
  if (meter !== undefined && !(server instanceof HttpServer))
    server.prependListener('connection', (socket: Socket) => meter.adopt(socket))
  if (meter !== undefined) owners.set(server, meter)
  return call()
})
wrap(Socket.prototype, 'connect', (socket, _args, call) => {
  current.getStore()?.adopt(socket)
  return call()
})
for (const emitter of [Server.prototype, Socket.prototype]) {
  wrap(emitter, 'emit', (self, [event, data], call) => {
    const meter = owners.get(self)
    stir()
    if (event === 'data') add(meter, 'bytes', data.length)
    return meter === undefined ? call() : meter.run(call)
  })
}
wrap(Socket.prototype, '_writeGeneric', (socket, [isMany, data], call) => {
  stir()
  if (socket.connecting) return call()
  add(owners.get(socket), 'messages')
  for (const { chunk } of isMany ? data : [{ chunk: data }]) add(owners.get(socket), 'bytes', chunk.length)
  return call()
})
wrap(crypto, 'verify', (_self, args, call) => {
  add(current.getStore(), 'checks')
  const callback = args[4]
  if (callback !== undefined) {
    const { promise, resolve } = Promise.withResolvers<void>()
    hold(promise)
    args[4] = (...results: unknown[]) => (resolve(), callback(...results))
  }
  return call()
})
wrap(ClassicLevel.prototype, '_batch', (_self, args, call) => {
  if (args[1].sync === true) add(current.getStore(), 'syncs')
  // The sync is only counted, because a hundred nodes would wait for one disk.
  args[1] = { ...args[1], sync: false }
  return call()
})
syncBuiltinESMExports()
