import { makeNoise, type Curve } from './replayed-grid.ts'

/** A heart at 104 beats a minute, whose rate wanders by 3 %. */
export const heartTurns: Curve = (timeS) => (104 / 60) * timeS + 0.4 * Math.sin(timeS / 8)

const bump = (turns: number, width: number): number => Math.exp(-(((turns - Math.round(turns)) / width) ** 2))

/** The ECG and the pulse wave of that heart. @param lagOf - how many turns the pulse wave is behind */
export function makePulses(seed = 1, lagOf: Curve = () => 0.4): [ecg: Curve, wave: Curve] {
  const noise = makeNoise(seed)
  return [
    (t) => bump(heartTurns(t), 0.07) + 0.25 * bump(heartTurns(t) - 0.3, 0.12) + 0.03 * noise(),
    (t) => bump(heartTurns(t) - lagOf(t), 0.22) + 0.3 * Math.cos(1.6 * t) + 0.03 * noise(),
  ]
}

/** What a sensor gives while its patient moves, while it has slipped off, and while something shakes it. */
export const ARTEFACTS: Readonly<Record<string, (value: number, timeS: number) => number>> = {
  movement: (value, t) => value + 2 * Math.sin(3.1 * t) * Math.sin(7.3 * t + Math.sin(5 * t)),
  'a flat line': () => 0,
  shaking: (_, t) => Math.sin(7 * t),
}

/** Puts an artefact of four seconds at each of the times. */
export function spoil(wave: Curve, kind: string, timesS: readonly number[]): Curve {
  return (t) => (timesS.some((atS) => t >= atS && t < atS + 4) ? ARTEFACTS[kind]!(wave(t), t) : wave(t))
}
