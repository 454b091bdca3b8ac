import { readFileSync } from 'node:fs'
import { readFile, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { writeFileDurable } from './files.ts'
import { isMissing, storageError } from './storage-error.ts'

/** Held by the one process that may use a node's directory. */
export interface Lock {
  /** Idempotent; never removes a lock of another process. */
  release(): Promise<void>
}

/** Stands before the address of a beacon. Earlier releases read both as a start time, which they cannot check there. */
const BEACON = 'beacon'
const beacons = () => import('../system/beacon.ts')

/**
 * Takes the lock, even from a dead process. Pids are reused, so the holder's start time is also compared where the
 * system reports it. Elsewhere the holder keeps a beacon open. LevelDB's own lock covers processes that cannot see each
 * other, such as two containers.
 *
 * @throws {CodedError} E_LOCKED naming the pid
 */
export async function acquireLock(file: string): Promise<Lock> {
  const start = startOf(process.pid)
  const beacon = start === undefined ? await (await beacons()).openBeacon(dirname(file)) : undefined
  const own = `${process.pid} ${beacon === undefined ? (start ?? '') : `${BEACON} ${beacon.address}`}`.trim()
  try {
    // Each turn but the last clears one dead holder. Losing every race means that a live process holds the lock.
    for (let turn = 0; turn < 3; turn++) {
      if (await place(file, own)) return { release: () => release(file, own).finally(beacon?.close) }
      const held = await readLock(file)
      if (held !== undefined && (await isAlive(held))) throw locked(file, held)
      if (held !== undefined) await clear(file, held)
    }
    throw locked(file, (await readLock(file)) ?? '')
  } catch (error) {
    beacon?.close()
    throw error
  }
}

/** @returns pid of the living process that holds the lock */
export async function lockHolder(file: string): Promise<number | undefined> {
  const held = await readLock(file)
  return held !== undefined && (await isAlive(held)) ? Number.parseInt(held, 10) : undefined
}

function beaconOf(held: string): string | undefined {
  const [, word, ...address] = held.split(' ')
  return word === BEACON ? address.join(' ') : undefined
}

async function place(file: string, content: string): Promise<boolean> {
  try {
    await writeFileDurable(file, content, { exclusive: true })
    return true
  } catch (error) {
    if ((error as { cause?: NodeJS.ErrnoException }).cause?.code === 'EEXIST') return false
    throw error
  }
}

async function readLock(file: string): Promise<string | undefined> {
  try {
    return await readFile(file, 'utf8')
  } catch (error) {
    if (isMissing(error)) return undefined
    throw storageError(error, file)
  }
}

/**
 * Removes a dead holder's lock. A second lock lets only one process do so at a time, because a slower one would
 * otherwise remove the lock of the process that has taken over.
 */
async function clear(file: string, dead: string): Promise<void> {
  const takeover = await acquireLock(`${file}.takeover`)
  try {
    if ((await readLock(file)) === dead) await rm(file, { force: true })
    const address = beaconOf(dead)
    if (address !== undefined) await (await beacons()).removeBeacon(address)
  } catch (error) {
    throw error instanceof CodedError ? error : storageError(error, file)
  } finally {
    await takeover.release()
  }
}

async function release(file: string, own: string): Promise<void> {
  if ((await readLock(file)) === own) await rm(file, { force: true })
}

function locked(file: string, held: string): CodedError {
  const pid = Number.parseInt(held, 10)
  return new CodedError('E_LOCKED', `a node is running on this path (pid ${pid}, ${file})`, {
    hint: `stop it with ${kairos('stop', '')}, or choose another directory with --path`,
  })
}

async function isAlive(held: string): Promise<boolean> {
  const [pidText = '', ...start] = held.split(' ')
  const pid = Number(pidText)
  if (!Number.isInteger(pid) || pid <= 0) return false
  try {
    process.kill(pid, 0)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EPERM') return false
  }
  const address = beaconOf(held)
  if (address !== undefined) return !(await (await beacons()).isDark(address))
  const now = startOf(pid)
  return start.length === 0 || now === undefined || now === start.join(' ')
}

/**
 * Returns a process's start as `BOOT-ID TICKS`, or '' for a zombie. It is undefined without /proc or if the process is
 * not listed there.
 */
function startOf(pid: number): string | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1')
    // The name in brackets may hold anything: count the fields behind it (proc(5): state is 3, starttime 22).
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
    if (fields[0] === 'Z') return ''
    return `${readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim()} ${fields[19]}`
  } catch {
    return undefined
  }
}
