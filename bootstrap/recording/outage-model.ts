import { STEP_S, type GridCurve } from './grid-curve.ts'

export const NESO_URL = 'https://www.neso.energy/data-portal/system-frequency-data'

const FAULT_S = Date.parse('2019-08-09T15:52:33Z') / 1000
const CALM_S = 8

/** The published figures of the outage, as seconds since the lightning strike and Hz. PROVENANCE.md has their sources. */
const FIGURES: [second: number, hz: number][] = [
  [0, 50],
  [25, 49.1],
  [45, 49.2],
  [58, 49.2],
  [76, 48.8],
  [282, 50],
]

/** Computes a model of Britain's outage of 9 August 2019. It is no measurement, except at its few published figures. */
export function modelOutage(): GridCurve {
  const length = Math.round((CALM_S + FIGURES.at(-1)![0]) / STEP_S) + 1
  const hz = Array.from({ length }, (_, at) => modelHz(at * STEP_S - CALM_S))
  return { nominalHz: 50, hz, startS: FAULT_S - CALM_S, isDated: true }
}

/** A change of power moves the frequency fastest at first, so each leg is a parabola that levels out at the next figure. */
function modelHz(second: number): number {
  const next = FIGURES.findIndex(([at]) => at > second)
  if (next <= 0) return FIGURES.at(next)![1]
  const [[fromS, fromHz], [toS, toHz]] = [FIGURES[next - 1]!, FIGURES[next]!]
  return toHz + (fromHz - toHz) * ((toS - second) / (toS - fromS)) ** 2
}
