import { spawn, type ChildProcess } from 'node:child_process'
import { existsSync } from 'node:fs'
import { constants } from 'node:os'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { whenLeftBehind } from '../../../base/cli/termination.ts'
import { ALLOCATOR_ENV } from '../../../base/host/allocator.ts'
import { startOrphanGuard } from '../../../base/host/orphan-guard.ts'
import { LAUNCH_VARIABLE, type Launched } from './launched.ts'
import { askToStop } from '../../../base/system/signals.ts'
import { IS_WINDOWS } from '../../../base/system/system.ts'

const PASSED_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

export interface Program {
  bin: string
  /** Undefined for a program that is to choose the release itself. */
  launched: Launched | undefined
}

export interface End {
  code: number | null
  signal: NodeJS.Signals | null
}

/** Replaces this process with a program, under the same process id. It returns where that is not possible. */
export function become({ bin, launched }: Program): void {
  // The channel to a parent, and the pipes of `<(command)`, would be closed.
  if (IS_WINDOWS || process.send !== undefined || namedPipes().length > 0) return
  // Node aborts if the call fails, as it would after an upgrade that has removed this version of Node.
  if (existsSync(process.execPath))
    process.execve?.(process.execPath, [process.execPath, ...argsOf(bin)], envOf(launched))
}

/** Runs programs as children of this process, one at a time, and passes on every request to stop. */
export class Children {
  isStopAsked = false
  #child: ChildProcess | undefined

  /** @param isRun - the children are nodes, which get a channel to this process */
  constructor(isRun: boolean) {
    const pass = (signal: NodeJS.Signals): void => {
      this.isStopAsked = true
      if (this.#child !== undefined) askToStop(this.#child, signal)
    }
    for (const signal of PASSED_SIGNALS) process.on(signal, () => pass(signal))
    this.#isRun = isRun
    if (!isRun) return
    process.once('disconnect', () => pass('SIGTERM'))
    if (process.connected === false) pass('SIGTERM')
    if (process.env['npm_command'] !== undefined) whenLeftBehind(() => pass('SIGTERM'))
  }

  readonly #isRun: boolean

  run({ bin, launched }: Program, onStart: (child: ChildProcess) => void = () => {}): Promise<End> {
    const open = [0, 1, 2, ...namedPipes()]
    const stdio = Array.from({ length: Math.max(...open) + 1 }, (_, fd) => (open.includes(fd) ? fd : 'ignore'))
    const child = spawn(process.execPath, argsOf(bin), {
      stdio: this.#isRun ? [...stdio, 'ipc'] : stdio,
      env: envOf(launched),
    })
    this.#child = child
    // A release that hangs would not notice that this process was killed, and would keep the directory locked.
    const guard = child.pid === undefined ? undefined : startOrphanGuard(child.pid)
    onStart(child)
    return new Promise<End>((resolve, reject) => {
      child.once('exit', (code, signal) => resolve({ code, signal }))
      child.once('error', (cause) => reject(new CodedError('E_UPDATE_LAUNCH', `${bin} cannot be started`, { cause })))
    }).finally(() => guard?.kill('SIGKILL'))
  }
}

/** Ends this process by the signal that ended the child, as a service manager expects. @returns the exit code otherwise */
export function endAs({ code, signal }: End): number {
  if (signal === null) return code ?? 0
  process.removeAllListeners(signal).kill(process.pid, signal)
  return 128 + constants.signals[signal]
}

function argsOf(bin: string): string[] {
  return [...process.execArgv, bin, ...process.argv.slice(2)]
}

function envOf(launched: Launched | undefined): NodeJS.ProcessEnv {
  const allocator = process.argv.includes('run') && ALLOCATOR_ENV
  return {
    ...allocator,
    ...process.env,
    ...(launched !== undefined && { [LAUNCH_VARIABLE]: JSON.stringify(launched) }),
  }
}

function namedPipes(): number[] {
  const words = [...process.argv, process.env['KAIROS_PASSPHRASE_FILE'] ?? '']
  const named = words.flatMap((word) => /\/(?:dev|proc\/self)\/fd\/(\d{1,4})$/.exec(word)?.[1] ?? [])
  return named.map(Number).filter((fd) => existsSync(`/dev/fd/${fd}`))
}
