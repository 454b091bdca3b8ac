import { once } from 'node:events'
import { chmod, lstat, rm, symlink } from 'node:fs/promises'
import { connect, createServer, type Socket } from 'node:net'
import { join, resolve } from 'node:path'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { SOCKET_NAME, socketAddress } from './socket-path.ts'
import { IS_WINDOWS } from '../system/system.ts'

/** The API's Unix socket. The node must hold the lock of its directory. */
export class UnixSocket {
  /** Why the default socket could not be made. Some file systems have no sockets, and the node works without one. */
  problem: string | undefined
  readonly #usual: string
  readonly #path: string | undefined
  readonly #accept: (socket: Socket) => void
  #close: (() => void) | undefined

  /** @param configured - the value of `api.socket` */
  constructor(directory: string, configured: string, accept: (socket: Socket) => void) {
    this.#usual = join(directory, SOCKET_NAME)
    // Node has no Unix sockets on Windows, so their absence there is not a problem to report.
    const isOff = configured === 'off' || (IS_WINDOWS && configured === SOCKET_NAME)
    this.#path = isOff ? undefined : resolve(directory, configured)
    this.#accept = accept
  }

  /** @throws {CodedError} E_LISTEN if a path that the operator chose cannot be used */
  async start(): Promise<void> {
    const path = this.#path
    try {
      await this.#removeOwn()
      if (path === undefined) return
      await this.#listen(path)
      if (path !== this.#usual) await symlink(path, this.#usual)
    } catch (cause) {
      await this.stop()
      const problem = `cannot listen on ${path ?? this.#usual}: ${messageOf(cause)}`
      if (path !== undefined && path !== this.#usual)
        throw new CodedError('E_LISTEN', problem, { hint: 'change api.socket', cause })
      this.problem = problem
    }
  }

  /** The listener closes the connections. */
  async stop(): Promise<void> {
    const close = this.#close
    this.#close = undefined
    if (close === undefined) return
    close()
    await this.#removeOwn()
  }

  /** A socket or link in the node's own directory was left by an earlier run, or copied with the directory. */
  async #removeOwn(): Promise<void> {
    const found = await lstat(this.#usual).catch(() => undefined)
    if (found?.isSocket() || found?.isSymbolicLink()) await rm(this.#usual, { force: true })
  }

  async #listen(path: string): Promise<void> {
    const { address, release } = socketAddress(path)
    const server = createServer({ allowHalfOpen: true }, this.#accept)
    // Closing the server removes the socket's file through its address, so the address must still be valid then.
    this.#close = () => {
      server.close()
      release()
    }
    await removeStale(path, address)
    await once(server.listen({ path: address, exclusive: true }), 'listening')
    // A failed accept, for example when descriptors run out, affects only that client.
    server.on('error', () => undefined)
    await chmod(path, 0o600)
  }
}

/** Removes a socket on which nobody listens, such as one left by `kill -9`. */
async function removeStale(path: string, address: string): Promise<void> {
  const found = await lstat(path).catch(() => undefined)
  if (found === undefined) return
  if (!found.isSocket()) throw new Error('a file that is not a socket has this name')
  const probe = connect(address)
  const outcome = await once(probe, 'connect').then(() => 'connected', codeOf)
  probe.destroy()
  if (outcome !== 'ECONNREFUSED') throw new Error('another program listens there')
  await rm(path, { force: true })
}
