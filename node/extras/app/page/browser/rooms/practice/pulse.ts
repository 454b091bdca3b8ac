import { html, nothing, type TemplateResult } from 'lit'
import { momentOf, type Breath } from './breath.ts'
import { RECENT_S, type Beat } from './listening.ts'
import { t } from '../../words.ts'

const [WIDTH, HEIGHT] = [600, 120]
/** The picture spans at least this many beats a minute, so that a steady pulse looks flat. */
const LEAST_SPAN = 12
const POINTS = 240

/** Draws the last minute's pulse over the pacer's breath, so that coherence is visible before it can be measured. */
export function pulse(beats: readonly Beat[], breath: Breath): TemplateResult | typeof nothing {
  const last = beats.at(-1)
  if (last === undefined || beats.length < 3) return nothing
  const from = last.time - RECENT_S
  const rates = beats.map(({ interval }) => 60_000 / interval)
  const [least, most] = [Math.min(...rates), Math.max(...rates)]
  const span = Math.max(LEAST_SPAN, most - least)
  const foot = (least + most - span) / 2
  const place = (time: number, part: number) =>
    `${(((time - from) / RECENT_S) * WIDTH).toFixed(1)},${((0.95 - 0.9 * part) * HEIGHT).toFixed(1)}`
  const times = Array.from({ length: POINTS + 1 }, (_, k) => from + (k / POINTS) * RECENT_S).filter((time) => time >= 0)
  const label = t('Pulse of the last minute, from {0} to {1}', Math.round(least), Math.round(most))
  return html`<svg
    class="curve"
    viewBox="0 0 ${WIDTH} ${HEIGHT}"
    preserveAspectRatio="none"
    role="img"
    aria-label=${label}
  >
    <polyline class="pace-line" points=${times.map((time) => place(time, momentOf(breath, time).fill)).join(' ')} />
    <polyline points=${beats.map(({ time }, k) => place(time, (rates[k]! - foot) / span)).join(' ')} />
  </svg>`
}
