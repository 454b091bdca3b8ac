/** Keeps one node running: its own, or one that somebody else has started in the same directory. */
import { existsSync } from 'node:fs'
import type { Paths } from '../../../node/base/config/paths.ts'
import type { showId } from '../../../node/base/http/identity-routes.ts'
import type { DocumentOf } from '../../../node/base/http/route.ts'
import { backoffMs } from '../../../protocols/shared/backoff.ts'
import { rest } from '../../../protocols/shared/pause.ts'
import type { Kairos, Run } from './kairos.ts'
import { failureOf, type Failure } from './sentences.ts'
import type { View } from './status.ts'

export type Identity = DocumentOf<typeof showId>

/** A node that has run for this long starts again at once when it crashes. */
const STEADY_MS = 60_000
const QUIET_CRASHES = 3
const LOOK_EVERY_MS = 3000
/** Whoever started a node may be restarting it, and would find its directory locked. */
const GRACE_MS = 10_000
const STOP_WITHIN_MS = 30_000

export class Supervisor {
  state: View['node'] = 'starting'
  /** Known from the time at which the node first runs. */
  self: Identity | undefined
  readonly #kairos: Kairos
  readonly #paths: Paths
  readonly #onChange: () => void
  #run: Run | undefined
  #stop = new AbortController()
  #loop: Promise<void> | undefined
  #isOnBattery = false
  #isLow = false

  constructor(kairos: Kairos, paths: Paths, onChange: () => void) {
    this.#kairos = kairos
    this.#paths = paths
    this.#onChange = onChange
  }

  /** Whether a node runs that the application has not started, and therefore never stops. */
  get isAttached(): boolean {
    return this.state === 'running' && this.#run === undefined
  }

  get isLowPower(): boolean {
    return this.#isLow && this.#run !== undefined
  }

  start(): void {
    if (this.#loop !== undefined) return
    this.#stop = new AbortController()
    this.#set(existsSync(this.#paths.genesis) ? 'starting' : 'no mesh')
    this.#loop = this.#keepRunning(this.#stop.signal)
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    this.#endRun()
    await this.#loop
    this.#loop = undefined
    this.#set(existsSync(this.#paths.genesis) ? 'starting' : 'no mesh')
  }

  /** A node reads its power mode when it starts, so a change restarts it. */
  setOnBattery(isOnBattery: boolean): void {
    this.#isOnBattery = isOnBattery
    if (this.state === 'running' && this.#isLow !== this.#wantsLow()) this.#endRun()
  }

  /** Other nodes depend on every role but this one. */
  #wantsLow(): boolean {
    return this.#isOnBattery && this.self?.role === 'light'
  }

  async #keepRunning(signal: AbortSignal): Promise<void> {
    for (let crashes = 0; !signal.aborted;) {
      if (!existsSync(this.#paths.genesis)) {
        this.#set('no mesh')
        await rest(LOOK_EVERY_MS, signal)
      } else if (await this.#answers()) {
        await this.#follow(signal)
      } else if (!signal.aborted) {
        const startedMs = performance.now()
        const failure = await this.#runOwn()
        crashes = failure === undefined || performance.now() - startedMs > STEADY_MS ? 0 : crashes + 1
        const mayPass = failure === undefined || /^E_(INTERNAL|LOCKED)$/.test(failure.code)
        this.#set(failure === undefined || (mayPass && crashes <= QUIET_CRASHES) ? 'starting' : failure)
        if (crashes > 0) await rest(backoffMs(crashes - 1, 500, 30_000), signal)
      }
    }
  }

  async #answers(): Promise<boolean> {
    const self = await this.#kairos.get<typeof showId>('/api/v1/id').catch(() => undefined)
    this.self = self ?? this.self
    return self !== undefined
  }

  async #follow(signal: AbortSignal): Promise<void> {
    for (let seenMs = performance.now(); !signal.aborted && performance.now() - seenMs < GRACE_MS;) {
      const isThere = await this.#answers()
      if (isThere) seenMs = performance.now()
      this.#set(isThere ? 'running' : 'starting')
      await rest(LOOK_EVERY_MS, signal)
    }
  }

  /** @returns undefined if the node stopped cleanly */
  async #runOwn(): Promise<Failure | undefined> {
    this.#isLow = this.#wantsLow()
    const run = (this.#run = this.#kairos.start(['run'], this.#isLow ? { KAIROS_POWER: 'low' } : {}))
    // The node prints one line, when it is ready.
    run.child.stdout!.once('data', async () => {
      await this.#answers()
      if (this.#run !== run) return
      this.#set('running')
      this.setOnBattery(this.#isOnBattery)
    })
    const failure = await run.ended.then(() => undefined, failureOf)
    this.#run = undefined
    return failure
  }

  #endRun(): void {
    const child = this.#run?.child
    if (child?.connected !== true) return
    this.#set('starting')
    child.disconnect()
    setTimeout(() => child.kill('SIGKILL'), STOP_WITHIN_MS).unref()
  }

  #set(state: View['node']): void {
    if (state === this.state) return
    this.state = state
    this.#onChange()
  }
}
