/** Runs the unchanged program on simulated machines. Importing this changes nothing, but `boot` takes over the process. */
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import v8 from 'node:v8'
import { Dice } from '../dice.ts'
import { simulateChance } from './chance.ts'
import { simulateFiles } from './disk/node-fs.ts'
import { ROOT } from './disk/tree.ts'
import { digest, halt, state } from './kernel.ts'
import { Machine } from './machine.ts'
import { rememberCostlyResults } from './memos.ts'
import { simulateHttp } from './network/http.ts'
import { network } from './network/links.ts'
import { simulateTcp } from './network/tcp.ts'
import { simulateUdp } from './network/udp.ts'
import { tieSignalsToProcesses } from './process/abort-signals.ts'
import { processes } from './process/process.ts'
import { Program } from './process/program.ts'
import { simulateSurroundings } from './process/surroundings.ts'
import { simulateThreadPool } from './thread-pool.ts'
import { simulateTime } from './time.ts'

export { buildProgram } from './build.ts'
export type { SimulatedProcess } from './process/process.ts'
export type { Machine, System }

interface BootOptions {
  seed: number
  /** From `buildProgram`. */
  program: string
  /** Gets a line for each event, so that `diff` finds where two runs part. */
  traceFile?: string | undefined
  /** Lets all processes share the variables of modules. It saves memory in a large mesh whose nodes are never killed. */
  sharesModules?: boolean
}

class System {
  /** Files here belong to no machine, unless they are in its home. They exist only in the memory of this process. */
  readonly root = ROOT
  readonly network = network
  /** The number of events of each kind, and a few other sums. */
  readonly counts = state.counts
  /** Sums up the order and time of all events, and all bytes that processes have sent, stored and printed. */
  readonly digest = digest
  /** Rejects when something is used that is not simulated, when a callback of the tester throws, or when all wait. */
  readonly failure: Promise<never>
  readonly #machines = new Map<string, Machine>()
  readonly #program: Program
  readonly #realTemporary = tmpdir()
  readonly #onStandstill = () => state.onFailure(new Error('everything waits, and nothing is due'))

  constructor(program: Program) {
    this.#program = program
    this.failure = new Promise((_, reject) => (state.onFailure = reject))
    process.once('beforeExit', this.#onStandstill)
  }

  /** The virtual time since the boot. */
  get nowMs(): number {
    return state.nowMs
  }

  /** Is added to the date of all machines and of the tester. Timers are not affected. */
  get calendarMs(): number {
    return state.calendarMs
  }

  set calendarMs(ms: number) {
    state.calendarMs = ms
  }

  /** Makes the machine at its first use. Unless a host is given, it gets an address of its own. */
  machine(name: string, host?: string): Machine {
    if (!this.#machines.has(name)) {
      const number = this.#machines.size + 1
      this.#machines.set(name, new Machine(name, host ?? `10.${number >> 8}.${number & 0xff}.1`, this.#program))
    }
    return this.#machines.get(name)!
  }

  /**
   * Kills all processes and drops all timers.
   *
   * @returns with `keep`, a real directory that has a copy of all files
   */
  close({ keep = false } = {}): string | undefined {
    for (const one of processes.values()) one.kill('SIGKILL')
    halt()
    process.off('beforeExit', this.#onStandstill)
    this.#program.saveCodeCache()
    if (!keep) return undefined
    const kept = fs.mkdtempSync(join(this.#realTemporary, 'kairos-simulated-'))
    fs.cpSync(ROOT, kept, { recursive: true })
    return kept
  }
}

let hasBooted = false

/** From here on the caller's own timers, clocks, randomness and sockets are simulated too. */
export async function boot({
  seed,
  program,
  traceFile = process.env['SIMULATE_TRACE'],
  sharesModules = false,
}: BootOptions): Promise<System> {
  if (hasBooted) throw new Error('a process can boot only one system')
  hasBooted = true
  // Each start of a node needs the code of the last one again, and the shared heap is too large to collect often.
  v8.setFlagsFromString('--no-flush-bytecode')
  v8.setFlagsFromString('--heap-growing-percent=200')
  const system = new System(new Program(program, sharesModules))
  state.dice = new Dice(seed)
  if (traceFile !== undefined) {
    const file = fs.openSync(traceFile, 'w')
    state.onTrace = (line) => fs.writeSync(file, `${line}\n`)
  }
  simulateTime()
  simulateChance(seed)
  rememberCostlyResults()
  simulateThreadPool()
  simulateFiles()
  simulateTcp()
  simulateUdp()
  simulateHttp()
  simulateSurroundings()
  tieSignalsToProcesses()
  syncBuiltinESMExports()
  // Stacks are costly, and they would bring the path of the checkout into logs.
  Error.stackTraceLimit = Number(process.env['SIMULATE_STACKS'] ?? 0)
  return system
}
