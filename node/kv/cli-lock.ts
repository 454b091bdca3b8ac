import { spawn } from 'node:child_process'
import { constants } from 'node:os'
import { CodedError, codeOf } from '../../protocols/shared/errors.ts'
import type { Io } from '../cli/io.ts'
import { durationArgument, examples, type Register } from '../cli/program.ts'
import { printable } from '../cli/text.ts'
import { Lock } from './lock.ts'

const DEFAULT_TTL_SECONDS = 15
/** After an interruption, the command has this long to end. */
const GRACE_MS = 10_000

export const register: Register = (program, io) => {
  const command = program
    .command('lock <name> [command...]')
    .description('run a command while holding a lock of the cell; without a command, hold it until interrupted')
    .helpGroup('State')
    .option('--ttl <duration>', 'how long the lock outlasts a holder that has died; 15s by default', durationArgument)
    .action(async (name: string, words: string[], { ttl = DEFAULT_TTL_SECONDS }: { ttl?: number }) => {
      if (name === '') throw new CodedError('E_USAGE', 'the name of the lock is empty')
      if (words[0] === '') throw new CodedError('E_USAGE', 'the command is empty')
      const lock = await Lock.open(io, name, Math.ceil(ttl))
      try {
        const held = await lock.acquire(() => io.note(printable(`waiting for the lock ${name}`)))
        if (words.length > 0) io.exitCode = await runHolding(io, lock, held, words)
        else {
          await io.row(held, () => printable(`${held.key} is held at revision ${held.revision}`))
          await lock.untilEnded()
        }
      } finally {
        await lock.release()
      }
    })
  examples(command, 'kairos lock deploy -- ./deploy.sh', 'kairos lock deploy --ttl 1m -- make release')
}

/** @returns the command's exit code @throws if the lock is lost or the user interrupts, once the command has ended */
async function runHolding(io: Io, lock: Lock, held: { key: string; revision: number }, words: string[]) {
  const env = { ...io.env, KAIROS_LOCK_KEY: held.key, KAIROS_LOCK_REVISION: `${held.revision}` }
  // A group of its own lets us end the command's children too, but it would cut the command off from a terminal.
  const hasGroup = process.platform !== 'win32' && io.stdin.isTTY !== true
  const child = spawn(words[0]!, words.slice(1), { stdio: 'inherit', env, detached: hasGroup })
  const send = (signal: NodeJS.Signals): void => {
    try {
      if (child.pid !== undefined) process.kill(hasGroup ? -child.pid : child.pid, signal)
    } catch {
      // The command has already ended.
    }
  }
  const timers: NodeJS.Timeout[] = []
  const end = (graceMs: number): void => {
    send('SIGTERM')
    timers.push(setTimeout(() => send('SIGKILL'), graceMs))
  }
  const listening = new AbortController()
  const kill = (): void => send('SIGKILL')
  lock.lost.addEventListener('abort', () => end(lock.graceMs), { signal: listening.signal })
  io.signal.addEventListener('abort', () => end(GRACE_MS), { signal: listening.signal })
  process.once('exit', kill)
  try {
    const code = await new Promise<number>((resolve, reject) => {
      child.once('exit', (code, signal) => resolve(code ?? 128 + constants.signals[signal!]))
      child.once('error', (cause) => {
        const message = printable(`${words[0]} cannot be run (${codeOf(cause)})`)
        reject(new CodedError('E_INVALID_INPUT', message, { hint: 'give a program and its arguments after --', cause }))
      })
    })
    if (hasGroup && (lock.lost.aborted || io.signal.aborted)) kill()
    lock.lost.throwIfAborted()
    io.signal.throwIfAborted()
    return code
  } finally {
    listening.abort()
    process.off('exit', kill)
    timers.forEach(clearTimeout)
  }
}
