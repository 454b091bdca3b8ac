import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, existsSync, renameSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { rest } from '../../../protocols/shared/pause.ts'
import { acquireLock } from '../../base/storage/lock.ts'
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

/**
 * Does for launchd and the Task Scheduler what systemd does itself: it runs the node, keeps a bounded log, and starts
 * the node again after a failure that a restart can help.
 *
 * @throws {CodedError} E_LOCKED if another process keeps this node
 */
export async function keep(service: Service, keeping: SupervisorOptions): Promise<void> {
  const { file, restartMs = 5000, lookMs = 1000, maxLogBytes = 8 * 1024 * 1024 } = keeping
  const lock = await acquireLock(supervisorLock(service.root))
  const removed = new AbortController()
  const signal = anySignal([keeping.signal, removed.signal])
  const timer = setInterval(() => existsSync(file) || removed.abort(), lookMs)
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
