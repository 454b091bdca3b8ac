// The name of a command's temporary file says which process has made it, so that a later command can clear it away after a kill.
import { readlinkSync } from 'node:fs'
import { lstat, readdir, rm } from 'node:fs/promises'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { codeOf, orUndefined } from '../../../protocols/shared/errors.ts'

const PREFIX = '.kairos-get-'
const NAME = /^\.kairos-get-(?:([\da-f]+)-(\d+)-)?[\dA-Za-z]{6}$/
/** Nothing tells whether a process of another machine or container still runs. */
const FOREIGN_MS = 7 * 86_400_000

let ownPlace: string | undefined
/** A process id has a meaning only on one machine, and in one namespace. */
const place = (): string =>
  (ownPlace ??= crc32(`${hostname()} ${orUndefined(() => readlinkSync('/proc/self/ns/pid'))}`).toString(16))

/** Six letters or digits complete the name. */
export const temporaryPrefix = (): string => `${PREFIX}${place()}-${process.pid}-`

export const isTemporaryName = (name: string): boolean => NAME.test(name)

/** Removes a temporary file or directory if its process has ended. One that cannot be removed stays. */
export async function clearLeftover(name: string, path: string | Buffer): Promise<void> {
  const [, from, pid] = NAME.exec(name)!
  try {
    const isLeft = from === place() ? !isRunning(Number(pid)) : Date.now() - (await lstat(path)).mtimeMs > FOREIGN_MS
    if (isLeft) await rm(path, { recursive: true, force: true })
  } catch {
    // It belongs to another user, or another command has been faster.
  }
}

export async function clearLeftovers(directory: string): Promise<void> {
  const names = await readdir(directory).catch(() => [])
  for (const name of names.filter(isTemporaryName)) await clearLeftover(name, join(directory, name))
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch (error) {
    return codeOf(error) !== 'ESRCH'
  }
}
