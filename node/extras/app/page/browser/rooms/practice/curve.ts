import { html, nothing, svg, type TemplateResult } from 'lit'
import { decimal, duration } from '../../format.ts'
import { LEAST_BREATHS, type Heard } from './listening.ts'
import { t } from '../../words.ts'

const [WIDTH, HEIGHT] = [600, 120]

/** Coherence over a session, from 0 at the foot to 1; pale while too few breaths were heard. */
export function curve(heard: readonly Heard[], aim: number | undefined): TemplateResult | typeof nothing {
  const [first, last] = [heard[0], heard.at(-1)]
  if (first === undefined || last === undefined || heard.length < 2) return nothing
  const length = last.time - first.time || 1
  const line = (part: readonly Heard[]) =>
    part
      .map(({ time, coherence }) => [((time - first.time) / length) * WIDTH, (1 - coherence) * HEIGHT])
      .map(([x, y]) => `${x!.toFixed(1)},${y!.toFixed(1)}`)
      .join(' ')
  const label = t('Coherence over {0}, now {1}', duration(length), decimal(last.coherence, 2))
  return html`<svg
    class="curve"
    viewBox="0 0 ${WIDTH} ${HEIGHT}"
    preserveAspectRatio="none"
    role="img"
    aria-label=${label}
  >
    ${aim === undefined ? nothing : svg`<path class="aim" d="M0 ${(1 - aim) * HEIGHT}H${WIDTH}" />`}
    <polyline class="early" points=${line(heard.slice(0, LEAST_BREATHS))} />
    <polyline points=${line(heard.slice(LEAST_BREATHS - 1))} />
  </svg>`
}
