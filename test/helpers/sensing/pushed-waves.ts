import { readFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import type { Stage } from '../processes.ts'

/** The voltage at a Unix time in seconds. */
export type Wave = (time: number) => number

/** So many seconds of readings warm a site up. */
export const BACKLOG_S = 45
const BATCH_MS = 200
/** A push holds at most this much of a backlog. */
const MAX_BATCH_MS = 20_000

/** Sensors that push stamped readings to the signal `mains` of real nodes. */
export class PushedWaves {
  /** What each site measures. A site without a wave sends nothing. */
  readonly waves = new Map<string, Wave>()
  readonly #stage: Stage
  readonly #stepMs: number
  readonly #running: Promise<void>[] = []
  #isStopped = false

  constructor(stage: Stage, rateHz = 400) {
    this.#stage = stage
    this.#stepMs = 1000 / rateHz
  }

  /** Adds the signal at each site, and then begins with the readings of the last `BACKLOG_S` seconds. */
  async start(waves: Record<string, Wave>, flags: string[] = []): Promise<void> {
    const rhythm = flags.includes('--rhythm') ? [] : ['--rhythm', '50Hz']
    const add = ['signal', 'add', 'mains', '--push', ...rhythm, '--rate', `${1000 / this.#stepMs}`, '--chain']
    const secrets = new Map<string, string>()
    for (const site of Object.keys(waves))
      secrets.set(site, (await this.#stage.did(site, [...add, '--times', 'utc', ...flags, '-q'])).trim())
    const fromMs = 1000 * Math.floor(Date.now() / 1000 - BACKLOG_S)
    for (const [site, secret] of secrets) {
      this.waves.set(site, waves[site]!)
      this.#running.push(this.#feed(site, secret, fromMs))
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#running)
  }

  /** Readings that a stopped node does not take are lost. */
  async #feed(site: string, secret: string, fromMs: number): Promise<void> {
    for (let ms = fromMs; !this.#isStopped; await delay(BATCH_MS)) {
      const wave = this.waves.get(site)
      let body = ''
      for (const end = Math.min(Date.now(), ms + MAX_BATCH_MS); ms < end; ms += this.#stepMs)
        if (wave !== undefined) body += `mains value=${wave(ms / 1000).toFixed(1)} ${Math.round(1000 * ms)}\n`
      if (body !== '') await this.#push(site, secret, body).catch(() => undefined)
    }
  }

  async #push(site: string, secret: string, body: string): Promise<void> {
    const api = (await readFile(this.#stage.path(site, 'api'), 'utf8')).trim()
    await (await fetch(`${api}/write?precision=us&p=${secret}`, { method: 'POST', body })).arrayBuffer()
  }
}

/** Mains of about `hertz` that wanders by 5 mHz. From the time `islandAt` on, it runs 0.15 Hz faster. */
export function wanderingMains(origin: number, degrees: number, { hertz = 50.03, islandAt = Infinity } = {}): Wave {
  return (time) => {
    const wander = (0.005 * 60 * Math.sin((2 * Math.PI * (time - origin)) / 60)) / (2 * Math.PI)
    const cycles = hertz * (time - origin) + wander + 0.15 * Math.max(0, time - islandAt) - degrees / 360
    return 325 * Math.cos(2 * Math.PI * cycles)
  }
}
