import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createWatch, observe } from '../../node/extras/ops/watch/surprises.ts'
import { forecastSeries } from '../../node/extras/ops/prediction/index.ts'
import type { Figure } from './figure.ts'

/** NAB's standard profile charges this much for a false alarm, and 1 for a missed anomaly. */
const FALSE_ALARM_COST = 0.11

const rowsOf = (path: string): string[][] =>
  readFileSync(path, 'utf8')
    .trim()
    .split(/\r?\n/)
    .map((line) => line.split(','))
const meanOf = (values: number[]): number => values.reduce((sum, value) => sum + value) / values.length
/** NAB's scaled sigmoid of an alarm's distance from the end of a window, in lengths of that window. */
const sigmoid = (distance: number): number => (distance > 3 ? -1 : -Math.tanh(2.5 * distance))

/** The first reading of each episode is an alarm. The budget is left out, as it is for the published detectors. */
export function nabFigure(folder: string): Figure {
  const labels: Record<string, string[][]> = JSON.parse(readFileSync(join(folder, 'nab/windows.json'), 'utf8'))
  const total = { points: 0, windows: 0, found: 0, 'false alarms': 0 }
  for (const [file, spans] of Object.entries(labels)) {
    const rows = rowsOf(join(folder, 'nab', file)).slice(1)
    const rowAt = (stamp: string): number => rows.findIndex(([time]) => stamp.startsWith(time!))
    const windows = spans.map(([from, to]) => ({ from: rowAt(from!), to: rowAt(to!), isFound: false }))
    const watch = createWatch()
    total.windows += windows.length
    for (const [at, [, value]] of rows.entries()) {
      const isAlarm = observe(watch, Number(value), { stepMs: 300_000, budget: 1 })?.firstAt === at + 1
      if (!isAlarm || at < Math.min(750, Math.floor(0.15 * rows.length))) continue
      const window = windows.findLast(({ from }) => from <= at)
      if (window === undefined || at > window.to) {
        total.points += FALSE_ALARM_COST * (window ? sigmoid((at - window.to) / (window.to - window.from)) : -1)
        total['false alarms'] += 1
      } else if (!window.isFound) {
        window.isFound = true
        total.found += 1
        total.points += 1 + sigmoid((at - window.to - 1) / (window.to - window.from + 1)) / sigmoid(-1)
      }
    }
  }
  const { points, ...beside } = total
  return { name: 'NAB, standard profile', value: (50 * points) / total.windows, unit: 'points', target: '≥ 72', beside }
}

export function m4Figures(folder: string): Figure[] {
  const [pasts, futures] = ['train', 'test'].map((part) =>
    rowsOf(join(folder, `m4-hourly/${part}.csv`)).map((row) => row.slice(1).map(Number)),
  )
  const scores = pasts!.map((past, at) => {
    const future = futures![at]!
    const { point, lower, upper } = forecastSeries(past, { horizon: future.length, seasons: [24, 168] })
    const naive = meanOf(past.slice(24).map((value, k) => Math.abs(value - past[k]!)))
    return {
      mase: meanOf(future.map((value, k) => Math.abs(value - point[k]!))) / naive,
      held: meanOf(future.map((value, k) => Number(lower[k]! <= value && value <= upper[k]!))),
    }
  })
  const held = 100 * meanOf(scores.map((score) => score.held))
  return [
    { name: 'M4 hourly, MASE', value: meanOf(scores.map(({ mase }) => mase)), unit: '×', target: '≤ 0.82' },
    { name: 'M4 hourly, coverage of 95 % intervals', value: held, unit: '%', target: '≥ 94' },
    { name: 'M4 hourly, distance of that coverage from 95 %', value: Math.abs(held - 95), unit: '%', target: '≤ 1' },
  ]
}
