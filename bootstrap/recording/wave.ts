/**
 * Makes a wave from frequencies that are `stepS` seconds apart. The frequency changes linearly between them, and is
 * constant before the first and after the last.
 *
 * @returns a function from the seconds since the first frequency to the wave's unwrapped phase in rad
 */
export function makeWavePhase(hz: readonly number[], stepS = 1): (seconds: number) => number {
  const sums = [0]
  for (let at = 1; at < hz.length; at++) sums.push(sums[at - 1]! + (hz[at - 1]! + hz[at]!) / 2)
  return (seconds) => {
    const steps = seconds / stepS
    const at = Math.min(Math.max(Math.floor(steps), 0), hz.length - 1)
    const since = steps - at
    const slope = since < 0 ? 0 : (hz[at + 1] ?? hz[at]!) - hz[at]!
    return 2 * Math.PI * stepS * (sums[at]! + hz[at]! * since + (slope * since ** 2) / 2)
  }
}
