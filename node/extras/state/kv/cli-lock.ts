import { spawn, type ChildProcess } from 'node:child_process'
import { constants } from 'node:os'
import { setTimeout as delay } from 'node:timers/promises'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import type { Io } from '../../../base/cli/io.ts'
import { spelled } from '../../../base/cli/typed-words.ts'
import { durationArgument, examples, type Register } from '../../../base/cli/program.ts'
import { withOrderlyEnd } from '../../../base/cli/termination.ts'
import { printable } from '../../../base/cli/text.ts'
import { startOrphanGuard } from '../../../base/host/orphan-guard.ts'
import { Lock } from './lock.ts'
import { ProcessTree } from './process-tree.ts'
import { IS_WINDOWS } from '../../../base/system/system.ts'

const DEFAULT_TTL_SECONDS = 15
/** After an interruption, the command has this long to end. */
const GRACE_MS = 10_000
const TRACK_MS = 500
const LOOK_MS = 50

export const register: Register = (program, io) => {
  const command = program
    .command('lock <name> [command...]')
    .description('run a command while holding a lock of the cell; without a command, hold it until interrupted')
    .option('--for <duration>', 'how long the lock outlasts a holder that has died; 15s by default', durationArgument)
    .action(async (name: string, words: string[], { for: ttl = DEFAULT_TTL_SECONDS }: { for?: number }) => {
      if (name === '') throw new CodedError('E_USAGE', 'the name of the lock is empty')
      if (words[0] === '') throw new CodedError('E_USAGE', 'the command is empty')
      io.exitCode = await withOrderlyEnd(io, (ending) => hold(ending, name, Math.ceil(ttl), words))
    })
  spelled(command, { ttl: '--for' })
  examples(command, 'kairos lock deploy -- ./deploy.sh', 'kairos lock deploy --for 1m -- make release')
}

async function hold(io: Io, name: string, ttl: number, words: string[]): Promise<number> {
  const lock = await Lock.open(io, name, ttl)
  try {
    const held = await lock.acquire(() => io.note(printable(`waiting for the lock ${name}`)))
    if (words.length > 0) return await runHolding(io, lock, held, words)
    await io.row(held, () => printable(`${held.key} is held at revision ${held.revision}`))
    return await lock.untilEnded()
  } finally {
    await lock.release()
  }
}

/**
 * @returns the command's exit code
 * @throws if the lock is lost or the user interrupts, once the command and its descendants have ended
 */
async function runHolding(io: Io, lock: Lock, held: { key: string; revision: number }, words: string[]) {
  const env = { ...io.env, KAIROS_LOCK_KEY: held.key, KAIROS_LOCK_REVISION: `${held.revision}` }
  // A group of its own keeps the command's orphans together, but it would cut the command off from a terminal.
  const hasGroup = !IS_WINDOWS && io.stdin.isTTY !== true
  const child = spawn(words[0]!, words.slice(1), { stdio: 'inherit', env, detached: hasGroup })
  const exited = exitCodeOf(child, words[0]!)
  if (child.pid === undefined) return exited
  const guard = startOrphanGuard(hasGroup ? -child.pid : child.pid)
  const tree = new ProcessTree(child.pid, hasGroup)
  const send = (signal: NodeJS.Signals): void => {
    if (tree.look().length === 0) child.kill(signal)
    else tree.send(signal)
  }
  const kill = (): void => send('SIGKILL')
  const timers = hasGroup ? [] : [setInterval(() => tree.look(), TRACK_MS)]
  let killAt = Infinity
  const end = (graceMs: number): void => {
    killAt = Math.min(killAt, performance.now() + graceMs)
    send('SIGTERM')
    timers.push(setTimeout(kill, graceMs))
  }
  const listening = new AbortController()
  lock.lost.addEventListener('abort', () => end(lock.graceMs), { signal: listening.signal })
  io.signal.addEventListener('abort', () => end(GRACE_MS), { signal: listening.signal })
  process.once('exit', kill)
  try {
    tree.look()
    const code = await exited
    // A terminal signals the command too, and the command's end may be reported before this process's own signal.
    if (!hasGroup && code !== 0) await delay(LOOK_MS)
    while (killAt < Infinity && tree.look().length > 0) {
      if (performance.now() >= killAt) kill()
      await delay(LOOK_MS)
    }
    lock.lost.throwIfAborted()
    io.signal.throwIfAborted()
    return code
  } finally {
    guard?.kill('SIGKILL')
    listening.abort()
    process.off('exit', kill)
    timers.forEach(clearTimeout)
  }
}

function exitCodeOf(child: ChildProcess, program: string): Promise<number> {
  return new Promise((resolve, reject) => {
    child.once('exit', (code, signal) => resolve(code ?? 128 + constants.signals[signal!]))
    child.once('error', (cause) => {
      const message = printable(`${program} cannot be run (${codeOf(cause)})`)
      reject(new CodedError('E_INVALID_INPUT', message, { hint: 'give a program and its arguments after --', cause }))
    })
  })
}
