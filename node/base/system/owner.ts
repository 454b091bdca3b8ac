// A file that root writes into the directory of another user's node would lock that user out. So root becomes that user
// first, which also holds if the command is killed, and follows no link of that user with root's rights.
import { accessSync, constants, createReadStream, fstatSync, openSync, read, realpathSync, statSync } from 'node:fs'
import type { Stats } from 'node:fs'
import { Socket } from 'node:net'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import type { Paths } from '../config/paths.ts'

/** The files that the command line names, which were opened while the process could still read them. */
const INPUTS = new Map<string, number>()

function findStatus(path: string): Stats | undefined {
  try {
    return statSync(path)
  } catch {
    return undefined
  }
}

/** LevelDB replaces CURRENT at every start, so a node that root has been running stays root's. */
export function findOtherOwner({ root, key, data }: Paths): Stats | undefined {
  if (process.geteuid?.() !== 0) return undefined
  const owner = findStatus(join(data, 'CURRENT')) ?? findStatus(key) ?? findStatus(root)
  return owner?.uid === 0 ? undefined : owner
}

function refusal(root: string, user: string, why: string): CodedError {
  return new CodedError('E_STORAGE_UNWRITABLE', `the node in ${root} belongs to the user ${user}, ${why}`, {
    hint: 'nothing was changed; run the command as that user, from an installation that the user can read, for example with runuser or sudo -u',
  })
}

/** A program that embeds a node must keep its own user. @throws {CodedError} E_STORAGE_UNWRITABLE */
export function requireOwner(paths: Paths): void {
  const owner = findOtherOwner(paths)
  if (owner !== undefined) throw refusal(paths.root, `${owner.uid}`, 'who could not use the files that root writes')
}

/**
 * Call this before a command writes into the node's directory. The process stays that user until it ends.
 *
 * @throws {CodedError} E_STORAGE_UNWRITABLE
 */
export function becomeOwner(paths: Paths, { env, note }: { env: NodeJS.ProcessEnv; note(text: string): void }): void {
  const owner = findOtherOwner(paths)
  if (owner === undefined) return
  for (const word of [...process.argv.slice(2), env['KAIROS_PASSPHRASE_FILE'] ?? '']) {
    const file = word.replace(/^--[\w-]+=/, '')
    const status = findStatus(file)
    // The pipe of `<(command)` belongs to root, too. Opening a named pipe must not wait for its writer.
    if (status?.isFile() || status?.isFIFO())
      INPUTS.set(file, openSync(file, constants.O_RDONLY | constants.O_NONBLOCK))
  }
  let name = `${owner.uid}`
  try {
    const program = realpathSync(process.argv[1]!)
    const user = lookUp(owner.uid)
    name = user?.username ?? name
    const gid = user?.gid ?? owner.gid
    // Node has this call, but its types lack it.
    if (user !== undefined)
      (process as unknown as { initgroups(user: string, gid: number): void }).initgroups(name, gid)
    else process.setgroups!([])
    process.setgid!(gid)
    process.setuid!(owner.uid)
    accessSync(program, constants.R_OK)
  } catch (error) {
    throw refusal(paths.root, name, `and this program cannot run as that user (${messageOf(error)})`)
  }
  note(`This command runs as the user ${name}, who owns the node.`)
}

/** Node looks up only the effective user. @returns undefined for a user without an account, as in a container */
function lookUp(uid: number): { username: string; gid: number } | undefined {
  process.seteuid!(uid)
  try {
    return userInfo()
  } catch {
    return undefined
  } finally {
    process.seteuid!(0)
  }
}

export const isHeldOpen = (file: string): boolean => INPUTS.has(file)

/** Reads a file that the command line names, even if only root may open it. */
export function streamInput(file: string, options: { signal?: AbortSignal; highWaterMark?: number } = {}): Readable {
  const fd = INPUTS.get(file)
  if (fd !== undefined && fstatSync(fd).isFIFO()) {
    // The socket closes the descriptor.
    INPUTS.delete(file)
    return new Socket({ fd, readable: true, writable: false, signal: options.signal })
  }
  // Each stream has its own position, and none closes the descriptor, because a backup is read twice.
  const keepOpen = { read, close: (_fd: number, done: (error: null) => void) => done(null) }
  return createReadStream(file, { ...options, ...(fd !== undefined && { fd, start: 0, fs: keepOpen }) })
}
