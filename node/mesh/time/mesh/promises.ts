import { PROMISE_MS } from '../../../../protocols/time/index.ts'
import { timeAt, type Line } from './line.ts'

interface Promised {
  readonly line: Line
  readonly leewayMs: number
  until: number
}

/**
 * What this node has told its peers about its future course. Their bounds hold between two rounds only because a node
 * announces a large correction first, and makes it when its earlier promises have expired.
 */
export class Promises {
  #open: Promised[] = []

  make(line: Line, leewayMs: number, now: number): void {
    const last = this.#open.at(-1)
    if (last?.line === line && last.leewayMs === leewayMs) last.until = now + PROMISE_MS
    else this.#open.push({ line, leewayMs, until: now + PROMISE_MS })
  }

  clear(): void {
    this.#open = []
  }

  /** @returns the line that is as far from `current` towards `wanted` as every open promise allows */
  approach(current: Line, wanted: Line, now: number): Line {
    this.#open = this.#open.filter(({ until }) => until > now)
    let share = 1
    for (const { line, leewayMs, until } of this.#open)
      for (const moment of [now, until]) {
        const move = timeAt(wanted, moment) - timeAt(current, moment)
        const room = leewayMs - Math.sign(move) * (timeAt(current, moment) - timeAt(line, moment))
        if (move !== 0) share = Math.min(share, Math.max(0, room) / Math.abs(move))
      }
    const time = timeAt(current, now)
    return {
      at: now,
      time: time + share * (timeAt(wanted, now) - time),
      rate: current.rate + share * (wanted.rate - current.rate),
    }
  }
}
