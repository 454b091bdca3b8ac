import type { Writable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type { Stage } from './processes.ts'
import { pushLines } from './sensing/kept-readings.ts'

export const METERS = ['a', 'b', 'host']
/** The signal `default`, as the tutorial of release 1d45bbe sets it up. */
export const SENSOR = {
  KAIROS_SIGNAL_SOURCE: 'stdin',
  KAIROS_SIGNAL_COLUMN: 'volts',
  KAIROS_SIGNAL_TIME_COLUMN: 'time',
  KAIROS_SIGNAL_RATE_HZ: '50',
  KAIROS_SIGNAL_PERIOD_S: '0.2',
  KAIROS_SIGNAL_BLOCK: '10',
  KAIROS_EMISSARY_TAU_MAX: '8',
  KAIROS_MASTER_TAU_MAX: '20',
}

/** Prints a wave of 5 Hz as CSV. The line with the names of the columns comes once, however often the node restarts. */
export function sense(output: Writable): void {
  let ms = Date.now()
  output.write('time,volts\n')
  const timer = setInterval(() => {
    let lines = ''
    for (; ms < Date.now(); ms += 20) lines += `${ms},${Math.cos((2 * Math.PI * (ms % 200)) / 200).toFixed(3)}\n`
    output.write(lines)
  }, 200).unref()
  output.on('error', () => clearInterval(timer))
}

/** Pushes a reading to each site's signal `power` every second. No two readings have the same value. */
export class Meters {
  readonly acknowledged: number[] = []
  readonly #loops: Promise<void>[]
  #count = 0
  #isOver = false

  constructor(stage: Stage) {
    this.#loops = METERS.map((site) => this.#push(stage, site))
  }

  async stop(): Promise<void> {
    this.#isOver = true
    await Promise.all(this.#loops)
  }

  async #push(stage: Stage, site: string): Promise<void> {
    for (; !this.#isOver; await delay(1000)) {
      const value = this.#count++
      const answer = await pushLines(stage, site, 'power', [[1000 * Date.now(), value]]).catch(() => undefined)
      if (answer?.status === 204) this.acknowledged.push(value)
    }
  }
}
