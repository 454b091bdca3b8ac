/** One run of `kairos`, from its start to its end. */
import { EventEmitter } from 'node:events'
import { PassThrough, Writable } from 'node:stream'
import { inspect } from 'node:util'
import { after, DEATH, dropDeadEvents, releasePostponed, running, Scope, Task, testerScope, trace } from '../kernel.ts'
import type { Hardware } from '../kernel.ts'
import { timeOfDayMs } from '../time.ts'
import type { Main, Program } from './program.ts'

/** The time that a process takes to load the program. */
const LOAD_MS = { node: 300, command: 50 }

export interface Ended {
  code: number | null
  signal: string | null
  stdout: string
  stderr: string
}

export interface SimulatedProcess {
  readonly pid: number
  readonly end: Promise<Ended>
  /** True when the node says that it is ready, and false if the process ends first. */
  readonly ready: Promise<boolean>
  /** What it has printed so far. */
  readonly stdout: string
  readonly stderr: string
  kill(signal?: NodeJS.Signals): void
  /** Kills it just before its n-th next call to the disk or the network. The next call has the number 1. */
  killAtCall(calls: number, options?: { cutsPower?: boolean }): void
}

export interface Launch {
  machine: Hardware & { cutPower(): Promise<void> }
  args: string[]
  env: NodeJS.ProcessEnv
  program: Program
  /** What the program sees as `process`. */
  view: object
}

/** The processes that run, by their ids. No real process has such an id. */
export const processes = new Map<number, Process>()
let lastPid = 5_000_000

const nodePath = ({ args, env }: Launch) =>
  args.includes('--path') ? args[args.indexOf('--path') + 1] : (env['KAIROS_PATH'] ?? env['HOME'])

export class Process extends Task implements SimulatedProcess {
  readonly pid = ++lastPid
  readonly timeOriginMs = timeOfDayMs(this.machine)
  readonly launch: Launch
  /** Has the listeners of `process.on`. */
  readonly events = new EventEmitter()
  /** Undefined after the end: whoever keeps the process must not keep the program's memory through listeners. */
  streams: { stdin: PassThrough; stdout: Writable; stderr: Writable } | undefined
  onOutput: ((stream: 'stdout' | 'stderr', bytes: Buffer) => void) | undefined
  readonly #output = { stdout: [] as Buffer[], stderr: [] as Buffer[] }
  readonly #ended = Promise.withResolvers<Ended>()
  readonly #announced = Promise.withResolvers<boolean>()
  readonly end = this.#ended.promise
  readonly ready = this.#announced.promise
  readonly #scope = running.run(this, () => new Scope())
  #isServing = false
  #borrowed: Main | undefined

  constructor(launch: Launch) {
    super(launch.machine)
    this.launch = launch
    this.streams = { stdin: new PassThrough(), stdout: this.#collect('stdout'), stderr: this.#collect('stderr') }
    processes.set(this.pid, this)
    const isNode = launch.args.includes('run')
    after(isNode ? LOAD_MS.node : LOAD_MS.command, 'start', () => void this.#run(isNode), this.#scope)
  }

  get stdout(): string {
    return Buffer.concat(this.#output.stdout).toString()
  }

  get stderr(): string {
    return Buffer.concat(this.#output.stderr).toString()
  }

  /** @param bytes - null ends the input */
  sendInput(bytes: string | Uint8Array | null): void {
    after(
      0,
      'input',
      () => (bytes === null ? this.streams!.stdin.end() : this.streams!.stdin.write(bytes)),
      this.#scope,
    )
  }

  kill(signal: NodeJS.Signals = 'SIGTERM'): void {
    if (signal === 'SIGKILL') this.#finish(null, signal)
    else if (signal === 'SIGSTOP' || signal === 'SIGCONT') {
      this.isStopped = signal === 'SIGSTOP'
      releasePostponed()
    } else after(0, 'signal', () => this.events.emit(signal, signal) || this.#finish(null, signal), this.#scope)
  }

  killAtCall(calls: number, { cutsPower = false } = {}): void {
    if (this.isDead) return
    const spring = () => (cutsPower ? void this.launch.machine.cutPower() : this.kill('SIGKILL'))
    this.trap = { callsLeft: Math.max(1, Math.ceil(calls)), spring }
  }

  exit(code: number): void {
    if (this.isDead) return
    this.events.emit('exit', code)
    if (this.#borrowed !== undefined && !this.hasOpenedStore) this.launch.program.idleClients.push(this.#borrowed)
    this.#finish(code, null)
  }

  override onUncaught(error: unknown, origin = 'uncaughtException'): void {
    if (this.isDead || error === DEATH) return
    this.#scope.runInAsyncScope(() => {
      try {
        if (origin === 'unhandledRejection' && this.events.emit(origin, error)) return
        if (this.events.emit('uncaughtException', error, origin)) return
        this.#print('stderr', Buffer.from(`${origin}: ${inspect(error)}\n`))
        this.events.emit('exit', 1)
        this.#finish(1, null)
      } catch {
        // Node's exit code for a handler that has failed itself.
        this.#finish(7, null)
      }
    })
  }

  async #run(isNode: boolean): Promise<void> {
    const { program, view } = this.launch
    const path = nodePath(this.launch)
    const isClient = !isNode && processes.values().some((one) => one.#isServing && nodePath(one.launch) === path)
    const main = (isClient ? program.idleClients.pop() : undefined) ?? (await program.load(view))
    if (isClient && !this.isDead) this.#borrowed = main
    await main()
  }

  #collect(stream: 'stdout' | 'stderr'): Writable {
    return new Writable({
      write: (bytes: Buffer, _encoding, done) => {
        if (!this.isDead && bytes.length > 0) this.#print(stream, Buffer.from(bytes))
        done()
      },
    })
  }

  #print(stream: 'stdout' | 'stderr', bytes: Buffer): void {
    const text = bytes.toString()
    trace(stream, text)
    this.#output[stream].push(bytes)
    this.onOutput?.(stream, bytes)
    if (stream !== 'stderr' || !/^ready: /m.test(text)) return
    this.#isServing = true
    this.#announced.resolve(true)
  }

  #finish(code: number | null, signal: string | null): void {
    if (this.isDead) return
    this.isDead = true
    processes.delete(this.pid)
    for (const close of this.held.values()) close()
    this.held.clear()
    this.trap = this.#borrowed = undefined
    const report = (): void => {
      this.streams = undefined
      this.events.removeAllListeners()
      if (this.hasOpenedStore) dropDeadEvents()
      this.#announced.resolve(false)
      this.#ended.resolve({ code, signal, stdout: this.stdout, stderr: this.stderr })
    }
    after(0, 'exit', report, testerScope)
  }
}
