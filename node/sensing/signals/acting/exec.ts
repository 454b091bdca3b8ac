import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import type { Io } from '../../../base/cli/io.ts'
import type { WatchRow } from '../routes.ts'

const MAX_WAITING = 1000

/** Runs a shell command for each row, one at a time. Every change of the lock waits for its turn, but beats do not pile up. */
export class CommandRunner {
  failures = 0
  readonly #io: Io
  readonly #command: string
  readonly #waiting: WatchRow[] = []
  readonly #noted = new Set<string>()
  #running: Promise<void> | undefined
  /** A beat is waiting, or the command is at work on one. */
  #hasBeat = false

  constructor(io: Io, command: string) {
    this.#io = io
    this.#command = command
  }

  add(row: WatchRow): void {
    if (row.type === 'beat' && this.#hasBeat)
      return this.#noteOnce('The command is still running at the next beat, so it misses beats.')
    this.#hasBeat ||= row.type === 'beat'
    if (this.#waiting.push(row) > MAX_WAITING) {
      if (this.#waiting.shift()!.type === 'beat') this.#hasBeat = false
      this.#noteOnce(`The command is more than ${MAX_WAITING} changes behind, so it misses the oldest.`)
    }
    this.#running ??= this.#runAll()
  }

  /** Resolves when the command has run for every row. */
  async idle(): Promise<void> {
    await this.#running
  }

  async #runAll(): Promise<void> {
    do {
      const row = this.#waiting.shift()!
      const problem = await this.#run(row).catch(messageOf)
      if (row.type === 'beat') this.#hasBeat = false
      if (problem === undefined || this.#io.signal.aborted) continue
      this.failures += 1
      this.#io.stderr.write(`the command of --exec failed: ${problem}\n`)
    } while (this.#waiting.length > 0 && !this.#io.signal.aborted)
    this.#running = undefined
  }

  /** The command's text is the user's alone. @returns why it failed */
  async #run(row: WatchRow): Promise<string | undefined> {
    const { env, signal, flags, stdout, stderr } = this.#io
    const options = { shell: true, env: { ...env, ...variablesOf(row) }, signal }
    const child = spawn(this.#command, { ...options, stdio: ['ignore', 'pipe', 'pipe'] })
    child.stdout.on('data', (chunk) => (flags.json ? stderr : stdout).write(chunk))
    child.stderr.on('data', (chunk) => stderr.write(chunk))
    const [code, killedBy] = (await once(child, 'exit')) as [number | null, string | null]
    return code === 0 ? undefined : code === null ? `it was ended by ${killedBy}` : `exit code ${code}`
  }

  #noteOnce(text: string): void {
    if (!this.#noted.has(text)) this.#io.note(text)
    this.#noted.add(text)
  }
}

/** The names do not begin with `KAIROS_`, because a command that calls `kairos` would take those for its configuration. */
function variablesOf({ type, signal, time, locked, lag, frequencyHz, disturbance }: WatchRow): NodeJS.ProcessEnv {
  return {
    SIGNAL_NAME: signal,
    SIGNAL_EVENT: type,
    SIGNAL_DISTURBANCE: disturbance?.kind ?? '',
    SIGNAL_STATE: locked ? 'locked' : 'unlocked',
    SIGNAL_TIME_MS: time.toFixed(1),
    SIGNAL_LAG_DEGREES: lag?.degrees.toFixed(1) ?? '',
    SIGNAL_LAG_MS: lag?.ms.toFixed(1) ?? '',
    SIGNAL_FREQUENCY_HZ: frequencyHz === null ? '' : String(Number(frequencyHz.toPrecision(7))),
  }
}
