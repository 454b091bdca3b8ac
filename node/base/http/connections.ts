import { readFileSync } from 'node:fs'
import type { Socket } from 'node:net'

/** Upgraded connections leave this many descriptors to the databases and the peers, or half of a lower limit. */
const SPARE_DESCRIPTORS = 4096

/**
 * Bounds the connections of a listener. When the limit is reached, the oldest connection that has never sent a request is
 * closed, so that idle connections cannot lock other clients out.
 */
export class Connections {
  readonly #open = new Set<Socket>()
  readonly #silent = new Set<Socket>()
  readonly #upgraded = new Set<Socket>()
  readonly #maxOpen: number
  readonly #maxUpgraded: number
  #descriptorRoom: number | undefined

  constructor(maxOpen: number, maxUpgraded: number) {
    this.#maxOpen = maxOpen
    this.#maxUpgraded = maxUpgraded
  }

  /** @returns false if there was no room, so that the connection has been closed */
  add(socket: Socket): boolean {
    if (this.#open.size >= this.#maxOpen) {
      const [oldest = socket] = this.#silent
      this.#remove(oldest)
      oldest.destroy()
      if (oldest === socket) return false
    }
    this.#open.add(socket)
    this.#silent.add(socket)
    socket.once('close', () => this.#remove(socket))
    return true
  }

  /** A TLS socket takes the place of the connection that it wraps. @returns false if it has been closed */
  replace(inner: Socket, socket: Socket): boolean {
    this.#remove(inner)
    return this.add(socket)
  }

  markActive(socket: Socket): void {
    this.#silent.delete(socket)
  }

  /** Moves a connection to the pool of upgraded connections. @returns false if that pool is full */
  markUpgraded(socket: Socket): boolean {
    if (this.#upgraded.has(socket)) return true
    this.#descriptorRoom ??= descriptorRoom()
    if (this.#upgraded.size >= Math.min(this.#maxUpgraded, this.#descriptorRoom)) return false
    this.#remove(socket)
    this.#upgraded.add(socket)
    return true
  }

  /** Resolves when all present connections have closed. */
  async closed(): Promise<void> {
    const sockets = [...this.#open, ...this.#upgraded].filter((socket) => !socket.destroyed)
    await Promise.all(sockets.map((socket) => new Promise((resolve) => socket.once('close', resolve))))
  }

  destroyAll(): void {
    for (const socket of [...this.#open, ...this.#upgraded]) socket.destroy()
  }

  #remove(socket: Socket): void {
    this.#open.delete(socket)
    this.#silent.delete(socket)
    this.#upgraded.delete(socket)
  }
}

/** Only Linux tells a process its limit of open files. */
function descriptorRoom(): number {
  try {
    // oxlint-disable-next-line kairos/no-english-match -- the text is from Linux
    const limit = Number(/^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1] ?? Infinity)
    return limit - Math.min(SPARE_DESCRIPTORS, Math.floor(limit / 2))
  } catch {
    return Infinity
  }
}
