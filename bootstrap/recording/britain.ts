import { readFileSync } from 'node:fs'

/** @returns the frequency of Britain's grid in Hz, once a second from 15:51:00 UTC on 9 August 2019 (PROVENANCE.md) */
export function readBritainHz(): number[] {
  const text = readFileSync(new URL('britain-2019.csv', import.meta.url), 'utf8')
  const rows = text.trim().split('\n').slice(1)
  return rows.map((row) => Number(row.split(',')[1]))
}

/**
 * Makes a wave from frequencies that are a second apart. The frequency changes linearly between them, and is constant
 * before the first and after the last.
 *
 * @returns a function from the seconds since the first frequency to the wave's unwrapped phase in rad
 */
export function makeWavePhase(hz: readonly number[]): (seconds: number) => number {
  const cycles = [0]
  for (let at = 1; at < hz.length; at++) cycles.push(cycles[at - 1]! + (hz[at - 1]! + hz[at]!) / 2)
  return (seconds) => {
    const at = Math.min(Math.max(Math.floor(seconds), 0), hz.length - 1)
    const since = seconds - at
    const slope = since < 0 ? 0 : (hz[at + 1] ?? hz[at]!) - hz[at]!
    return 2 * Math.PI * (cycles[at]! + hz[at]! * since + (slope * since ** 2) / 2)
  }
}
