import { readFile } from 'node:fs/promises'
import { rest } from '../../../protocols/shared/pause.ts'
import type { Stage } from '../processes.ts'

const STEP_MS = 100
/** A sensor begins with the readings of this time, so that a test need not wait for the windows to fill. */
const BACKLOG_MS = 45_000

/** Sensors that push the phase of the mains, which runs at 50.03 Hz until a test changes it. */
export class MainsSensors {
  /** The frequency at each site. */
  readonly hertz = new Map<string, number>()
  readonly #stage: Stage
  readonly #origin = Date.now()
  readonly #stopped = new AbortController()
  readonly #loops: Promise<void>[] = []

  constructor(stage: Stage) {
    this.#stage = stage
  }

  async add(node: string, lagDegrees: number): Promise<void> {
    const flags = ['--push', '--rhythm', '50Hz', '--phases', '--rate', '10', '--times', 'utc', '--chain', '-q']
    const secret = (await this.#stage.did(node, ['signal', 'add', 'mains', ...flags])).trim()
    this.hertz.set(node, 50.03)
    this.#loops.push(this.#push(node, secret, lagDegrees))
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await Promise.all(this.#loops)
  }

  async #push(node: string, secret: string, lagDegrees: number): Promise<void> {
    const { signal } = this.#stopped
    let ms = Date.now() - BACKLOG_MS
    let cycles = (this.hertz.get(node)! * (ms - this.#origin)) / 1000 - lagDegrees / 360
    while (!signal.aborted) {
      let body = ''
      for (; ms < Date.now(); ms += STEP_MS) {
        body += `mains value=${(2 * Math.PI * (cycles - Math.round(cycles))).toFixed(5)} ${ms}\n`
        cycles += (this.hertz.get(node)! * STEP_MS) / 1000
      }
      // A node that restarts loses these readings, as it would those of a real sensor.
      await readFile(this.#stage.path(node, 'api'), 'utf8')
        .then((api) => fetch(`${api.trim()}/write?precision=ms&p=${secret}`, { method: 'POST', body, signal }))
        .catch(() => undefined)
      await rest(250, signal)
    }
  }
}
