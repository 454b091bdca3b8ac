import type { Server, Socket } from 'node:net'
import { ownerOf } from './address-range.ts'

/** A socket that listens on both families shows an IPv4 client as `::ffff:A.B.C.D`. */
export function remoteHostOf({ remoteAddress = '' }: Pick<Socket, 'remoteAddress'>): string {
  return remoteAddress.replace(/^::ffff:(?=\d+\.)/, '')
}

/** Counts the resources that each address uses. All addresses of one IPv6 network count as one. */
export class Shares {
  total = 0
  readonly #counts = new Map<string, number>()

  /** @returns a function that gives the share back, or undefined if a limit is reached */
  take(socket: Socket, maxTotal: number, maxEach: number): (() => void) | undefined {
    const owner = ownerOf(remoteHostOf(socket))
    const change = (by: number): void => {
      const count = (this.#counts.get(owner) ?? 0) + by
      this.total += by
      if (count === 0) this.#counts.delete(owner)
      else this.#counts.set(owner, count)
    }
    if (this.total >= maxTotal || (this.#counts.get(owner) ?? 0) >= maxEach) return undefined
    change(1)
    return () => change(-1)
  }
}

/** Lets a server keep only the connections within its limits. @returns a function that closes them, and the server */
export function limitConnections(
  server: Server,
  limits: { connections: number; connectionsPerAddress: number },
): () => Promise<void> {
  const [shares, sockets] = [new Shares(), new Set<Socket>()]
  server.on('connection', (socket) => {
    const release = shares.take(socket, limits.connections, limits.connectionsPerAddress)
    if (release === undefined) return void socket.destroy()
    sockets.add(socket)
    socket.once('close', () => {
      sockets.delete(socket)
      release()
    })
  })
  return async () => {
    const closed = new Promise((resolve) => server.close(resolve))
    for (const socket of sockets) socket.destroy()
    await closed
  }
}
