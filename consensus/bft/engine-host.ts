import { EngineRefusal } from '../../wasm/bft/types.ts'
import type { CreateEngine, Engine, EngineEffect, EngineInput, Validator } from '../../wasm/bft/types.ts'
import type { BftInit, Clock } from './ports.ts'
import { InterruptibleTimer } from './timers.ts'

/** A second trap within this time suggests a loop. New instances are costly, so the next one is delayed. */
const TRAP_AGAIN_MS = 10_000
const TRAP_PAUSE_MS = 1_000

/** Provides the wasm instance that the engines of all heights share, and replaces it after a trap. */
export class EngineSource {
  readonly #load: () => Promise<CreateEngine>
  readonly #clock: Clock
  #loading: Promise<CreateEngine> | undefined
  #trappedAt = -Infinity

  constructor(load: () => Promise<CreateEngine>, clock: Clock) {
    this.#load = load
    this.#clock = clock
  }

  get(): Promise<CreateEngine> {
    this.#loading ??= this.#load()
    return this.#loading
  }

  /**
   * Discards the instance after a trap.
   *
   * @returns the time in ms to wait before loading the next one
   */
  spoil(): number {
    const now = this.#clock.now()
    const isAgain = now - this.#trappedAt < TRAP_AGAIN_MS
    this.#trappedAt = now
    this.#loading = undefined
    return isAgain ? TRAP_PAUSE_MS : 0
  }
}

export interface HeightEngineInit {
  readonly number: number
  readonly validators: readonly Validator[]
  readonly node: Pick<BftInit, 'mesh' | 'seed' | 'wal' | 'application' | 'clock' | 'events'>
  readonly engines: EngineSource
  /**
   * Called before the engine's first effects.
   *
   * @param records - the log records that were replayed
   */
  onStart(records: readonly Uint8Array[]): void
  onEffects(effects: readonly EngineEffect[]): void
  /** Called when the engine accepts inputs. */
  onRunning(): void
  /** The owner must discard all effects that are not durable yet, and resolve when no log write is pending. */
  onTrap(): Promise<void>
  /** Called when the engine cannot be created, or traps while replaying its own log. */
  onFail(cause: unknown): void
}

/** The engine of one height. It is rebuilt from the write-ahead log when it traps. */
export class HeightEngine {
  readonly #init: HeightEngineInit
  readonly #pause: InterruptibleTimer
  /** Undefined before the start and during a rebuild. */
  #engine: Engine | undefined
  /** This promise never rejects. */
  #starting: Promise<void> = Promise.resolve()
  #isOver = false
  #bootTraps = 0

  constructor(init: HeightEngineInit) {
    this.#init = init
    this.#pause = new InterruptibleTimer(init.node.clock)
  }

  get isRunning(): boolean {
    return this.#engine !== undefined
  }

  start(): void {
    this.#starting = this.#start().catch((cause: unknown) => this.#init.onFail(cause))
  }

  /** @returns the input's effects; undefined if the engine refused the input, trapped or is not running */
  input(input: EngineInput, from?: Uint8Array): EngineEffect[] | undefined {
    try {
      return this.#engine?.input(input)
    } catch (cause) {
      if (!(cause instanceof EngineRefusal)) this.#trapped(cause)
      else if (from !== undefined) this.#init.node.events.onRefused?.(cause.code, from)
      return undefined
    }
  }

  end(): void {
    this.#isOver = true
    this.#pause.end()
    this.#engine?.free()
    this.#engine = undefined
  }

  /** Resolves when no start or rebuild is in progress. */
  async settled(): Promise<void> {
    for (let before: Promise<void> | undefined; before !== this.#starting;) await (before = this.#starting)
  }

  async #start(): Promise<void> {
    const { number, engines, node, onStart, onEffects, onRunning } = this.#init
    const [createEngine, log] = [await engines.get(), await node.wal.read(number)]
    if (this.#isOver) return
    const effects = this.#boot(createEngine, log)
    if (effects === undefined) return
    onStart(log)
    onEffects(effects)
    if (this.isRunning) onRunning()
  }

  /**
   * @returns undefined after the first trap; a second one is thrown
   * @throws EngineRefusal if the engine refuses a log record
   */
  #boot(createEngine: CreateEngine, log: readonly Uint8Array[]): EngineEffect[] | undefined {
    const { number: height, validators, node } = this.#init
    const { mesh, seed, application } = node
    const host = {
      extension: (round: number, value: Uint8Array) => application.extension(round, value),
      isExtension: (validator: Uint8Array, bytes: Uint8Array) => application.isExtension(validator, bytes),
    }
    try {
      this.#engine = createEngine({ mesh, height, validators, seed, log }, host)
      return this.#engine.input({ type: 'start' })
    } catch (cause) {
      this.#engine = undefined
      // The log does not change, so the next engine would trap on it, too.
      if (cause instanceof EngineRefusal || this.#bootTraps++ > 0) throw cause
      this.#trapped(cause)
      return undefined
    }
  }

  #trapped(cause: unknown): void {
    const { engines, node, onTrap, onFail } = this.#init
    this.#engine = undefined
    const pauseMs = engines.spoil()
    const atRest = onTrap()
    node.events.onTrap?.(cause)
    this.#starting = this.#restart(atRest, pauseMs).catch(onFail)
  }

  async #restart(atRest: Promise<void>, pauseMs: number): Promise<void> {
    await atRest
    if (pauseMs > 0 && !this.#isOver) await this.#pause.wait(pauseMs)
    if (!this.#isOver) await this.#start()
  }
}
