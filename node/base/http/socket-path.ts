import { closeSync, openSync } from 'node:fs'
import { basename, dirname } from 'node:path'
import { IS_LINUX, MAX_SOCKET_BYTES } from '../system/system.ts'

/** The socket in a node's directory. If `api.socket` names another path, this is a symbolic link to it. */
export const SOCKET_NAME = 'api.sock'

/**
 * Returns a name for a socket that fits into a socket address. On Linux, a long path is reached through a descriptor of its
 * directory, which stays open until `release` is called.
 *
 * @throws {RangeError} if the path is too long for this system
 */
export function socketAddress(path: string): { address: string; release(): void } {
  if (Buffer.byteLength(path) <= MAX_SOCKET_BYTES) return { address: path, release: () => undefined }
  const tooLong = new RangeError(
    `the path is longer than the ${MAX_SOCKET_BYTES} bytes that a socket's address can hold`,
  )
  if (!IS_LINUX) throw tooLong
  const directory = openSync(dirname(path), 'r')
  const address = `/proc/self/fd/${directory}/${basename(path)}`
  if (Buffer.byteLength(address) <= MAX_SOCKET_BYTES) return { address, release: () => closeSync(directory) }
  closeSync(directory)
  throw tooLong
}
