/** A computer with a clock, a disk and an address. */
import { Disk, type DiskFaults } from './disk/disk.ts'
import { disks, makeDirectories, ROOT } from './disk/tree.ts'
import { releasePostponed, type Hardware } from './kernel.ts'
import { Meter } from './meter.ts'
import { machinesByHost } from './network/ports.ts'
import { Process, processes, type SimulatedProcess } from './process/process.ts'
import type { Program } from './process/program.ts'
import { processView } from './process/view.ts'

interface SpawnOptions {
  input?: string | Uint8Array | undefined
  env?: NodeJS.ProcessEnv | undefined
}

export class Machine implements Hardware {
  readonly name: string
  /** Its IPv4 address. */
  readonly host: string
  /** The directory that is its disk. */
  readonly home: string
  /** How far its time of day is ahead of the true time. Timers are not affected. */
  clockErrorMs = 0
  isPaused = false
  /** True from a power cut until its next process starts. It answers no packet then. */
  isOff = false
  readonly meter = new Meter()
  readonly #disk = new Disk(this)
  readonly disk: DiskFaults = this.#disk
  readonly #program: Program

  constructor(name: string, host: string, program: Program) {
    this.name = name
    this.host = host
    this.home = `${ROOT}/${name}`
    this.#program = program
    disks.set(name, this.#disk)
    machinesByHost.set(host, this)
    makeDirectories(this.home, 0o700)
  }

  /** Runs `kairos` with these arguments. */
  spawn(args: string[], { input, env }: SpawnOptions = {}): SimulatedProcess {
    const started = this.spawnWithOpenInput(args, env)
    if (input !== undefined) started.sendInput(input)
    started.sendInput(null)
    return started
  }

  spawnWithOpenInput(args: string[], variables?: NodeJS.ProcessEnv): Process {
    this.isOff = false
    const env = { HOME: this.home, ...variables }
    return new Process({ machine: this, args, env, program: this.#program, view: processView })
  }

  /** Ends its processes without a word to their peers, and loses some of what was not synced. It also ends a pause. */
  async cutPower(): Promise<void> {
    const own = [...processes.values()].filter(({ machine }) => machine === this)
    this.isOff = true
    for (const one of own) one.kill('SIGKILL')
    this.#disk.loseUnsynced()
    this.resume()
    await Promise.all(own.map(({ end }) => end))
  }

  /** Stops all its processes, also those that start later. Their clocks go on, and packets wait for them. */
  pause(): void {
    this.isPaused = true
  }

  resume(): void {
    this.isPaused = false
    releasePostponed()
  }
}
