import { closeSync, openSync } from 'node:fs'
import { basename, dirname } from 'node:path'

/** The socket in a node's directory. If `api.socket` names another path, this is a symbolic link to it. */
export const SOCKET_NAME = 'api.sock'
/** macOS allows 103 bytes and Linux 107. */
const MAX_PATH_BYTES = 103

/**
 * Returns a name for a socket that fits into a socket address. On Linux, a long path is reached through a descriptor of its
 * directory, which stays open until `release` is called.
 *
 * @throws {RangeError} if the path is too long for this system
 */
export function socketAddress(path: string): { address: string; release(): void } {
  if (Buffer.byteLength(path) <= MAX_PATH_BYTES) return { address: path, release: () => undefined }
  const tooLong = new RangeError(`the path is longer than the ${MAX_PATH_BYTES} bytes that a socket's address can hold`)
  if (process.platform !== 'linux') throw tooLong
  const directory = openSync(dirname(path), 'r')
  const address = `/proc/self/fd/${directory}/${basename(path)}`
  if (Buffer.byteLength(address) <= MAX_PATH_BYTES) return { address, release: () => closeSync(directory) }
  closeSync(directory)
  throw tooLong
}
