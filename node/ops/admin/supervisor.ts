import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, existsSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { rest, sleep } from '../../../protocols/shared/pause.ts'
import { acquireLock, lockHolder } from '../../base/storage/lock.ts'
import { FINAL_EXIT_CODES, type Service } from '../../base/system/services/manager.ts'

export interface SupervisorOptions {
  /** The file that defines the service. The node is stopped when it has gone. */
  file: string
  signal: AbortSignal
  restartMs?: number
  /** How often that file is looked for. */
  lookMs?: number
  maxLogBytes?: number
}

const LONGEST_STOP_MS = 25_000

export const supervisorLock = (root: string): string => join(root, 'service.lock')

/** A signal would not do: Windows has none that asks, and launchd restarts a program that has died of one. */
const stopRequest = (root: string): string => join(root, 'service.stop')

/** Asks the supervisor of a node to stop it and to end, and waits for that. @throws {CodedError} E_TIMEOUT */
export async function stopSupervisor(root: string, signal: AbortSignal): Promise<void> {
  const late = AbortSignal.timeout(LONGEST_STOP_MS + 10_000)
  try {
    for (let pid; (pid = await lockHolder(supervisorLock(root))) !== undefined; await sleep(50, signal)) {
      if (late.aborted)
        throw new CodedError('E_TIMEOUT', `the process that keeps the node running (pid ${pid}) has not ended`, {
          hint: 'end that process, and the node stops with it',
        })
      if (!existsSync(stopRequest(root))) writeFileSync(stopRequest(root), '', { mode: 0o600 })
    }
  } finally {
    rmSync(stopRequest(root), { force: true })
  }
}

/**
 * Does for launchd, the Task Scheduler and `kairos up --no-service` what systemd does itself: it runs the node, keeps a bounded log, and starts
 * the node again after a failure that a restart can help.
 *
 * @throws {CodedError} E_LOCKED if another process keeps this node
 */
export async function keep(service: Service, keeping: SupervisorOptions): Promise<void> {
  const { file, restartMs = 5000, lookMs = 1000, maxLogBytes = 8 * 1024 * 1024 } = keeping
  const lock = await acquireLock(supervisorLock(service.root))
  // A request that is still meant is made again.
  rmSync(stopRequest(service.root), { force: true })
  const removed = new AbortController()
  const signal = anySignal([keeping.signal, removed.signal])
  const timer = setInterval(
    () => (existsSync(file) && !existsSync(stopRequest(service.root))) || removed.abort(),
    lookMs,
  )
  const log = (text: string | Buffer): void => append(service.log, text, maxLogBytes)
  try {
    while (!signal.aborted) {
      const code = await runNode(service, log, signal)
      if (signal.aborted || code === 0 || (code !== null && FINAL_EXIT_CODES.includes(code))) return
      log(`the node has ended with ${code === null ? 'a signal' : `exit code ${code}`}, and is started again\n`)
      await rest(restartMs, signal)
    }
  } finally {
    clearInterval(timer)
    await lock.release()
  }
}

async function runNode({ command, env }: Service, log: (text: Buffer) => void, signal: AbortSignal) {
  const [node, ...args] = [...command, 'run', '--wait']
  const child = spawn(node, args, { env, stdio: ['ignore', 'pipe', 'pipe', 'ipc'], windowsHide: true })
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', log)
  let timer: NodeJS.Timeout | undefined
  // A node stops in order when its channel closes, on Windows too.
  const stop = (): void => {
    if (child.connected) child.disconnect()
    timer = setTimeout(() => child.kill('SIGKILL'), LONGEST_STOP_MS)
  }
  signal.addEventListener('abort', stop)
  try {
    return ((await once(child, 'exit')) as [number | null])[0]
  } finally {
    signal.removeEventListener('abort', stop)
    clearTimeout(timer)
  }
}

/** Keeps the log and one older part of it. */
function append(file: string, text: string | Buffer, maxBytes: number): void {
  try {
    if ((statSync(file, { throwIfNoEntry: false })?.size ?? 0) >= maxBytes) renameSync(file, `${file}.1`)
    appendFileSync(file, text, { mode: 0o600 })
  } catch {
    // A full disk, or a viewer that holds the file open, costs lines of the log but must not stop the node.
  }
}
