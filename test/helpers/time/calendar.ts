import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { document, eventually, type Stage } from '../processes.ts'

export const DAY_MS = 86_400_000

/** The date of a stage's processes. It can change while they run, and each machine's clock can be wrong. */
export class Calendar {
  /** Days since the real date. */
  today = 0
  readonly #stage: Stage
  readonly #errors: Record<string, number> = {}

  constructor(stage: Stage) {
    this.#stage = stage
    this.#write()
  }

  /** The true time of the simulation. */
  get now(): number {
    return Date.now() + this.today * DAY_MS
  }

  envOf(name: string): NodeJS.ProcessEnv {
    return {
      NODE_OPTIONS: `--require ${JSON.stringify(join(import.meta.dirname, 'calendar-preload.cjs'))}`,
      CALENDAR_FILE: this.#stage.path('calendar'),
      CALENDAR_NAME: name,
    }
  }

  pass(days: number): void {
    this.today += days
    this.#write()
  }

  /** @param days - how far the clock of this machine is ahead of the true time; 0 sets it right */
  setError(name: string, days: number): void {
    this.#errors[name] = days
    this.#write()
  }

  /** Waits until a running node shows its date. */
  async shownBy(name: string): Promise<void> {
    await eventually(`${name} shows its date`, async () => {
      const time = await document<{ system: string }>(this.#stage.path(name), 'time')
      return Math.abs(Date.parse(time?.system ?? '') - this.now - (this.#errors[name] ?? 0) * DAY_MS) < 60_000
    })
  }

  #write(): void {
    const file = this.#stage.path('calendar')
    writeFileSync(`${file}.new`, JSON.stringify({ today: this.today, errors: this.#errors }))
    renameSync(`${file}.new`, file)
  }
}
