// Summarises a recording in CSV: the range, mean and spread of each numeric column, and the length of its cycle.
//
//   kairos job run summarise.ts --input recording=./recording.csv

interface Job {
  text(path: string): Promise<string>
  write(path: string, data: unknown): Promise<void>
}

const MAX_PERIOD = 64
const rounded = (value: number): number => Number(value.toPrecision(4))

/** Returns the lag at which the changes between samples repeat best, or null if they do not repeat. */
function periodOf(values: number[]): number | null {
  const steps = values.slice(1, 2000).map((value, at) => value - values[at]!)
  const likeness = (lag: number): number => steps.reduce((sum, step, at) => sum + step * (steps[at + lag] ?? 0), 0)
  const scores = Array.from({ length: MAX_PERIOD + 1 }, (_, lag) => likeness(lag))
  const trough = scores.findIndex((score) => score < 0)
  const best = trough < 0 ? 0 : Math.max(...scores.slice(trough))
  return best > scores[0]! / 2 ? scores.indexOf(best, trough) : null
}

function summarise(name: string, values: number[]) {
  const mean = values.reduce((sum, value) => sum + value, 0) / values.length
  const variance = values.reduce((sum, value) => sum + (value - mean) ** 2, 0) / values.length
  return {
    name,
    samples: values.length,
    min: values.reduce((a, b) => Math.min(a, b)),
    max: values.reduce((a, b) => Math.max(a, b)),
    mean: rounded(mean),
    deviation: rounded(Math.sqrt(variance)),
    period: periodOf(values),
  }
}

export default async (job: Job): Promise<string> => {
  const lines = (await job.text('recording')).split('\n').filter((line) => line.trim() !== '')
  const [header = [], ...rows] = lines.map((line) => line.trim().split(','))
  const columns = header.flatMap((name, column) => {
    const values = rows.map((row) => Number(row[column] || NaN)).filter(Number.isFinite)
    return values.length === 0 ? [] : [summarise(name, values)]
  })
  if (columns.length === 0) throw new Error('the recording needs a header line and a numeric column')
  await job.write('summary.json', columns)
  return columns
    .map(({ name, min, max, mean, period }) => {
      const cycle = period === null ? '' : `, repeats every ${period} samples`
      return `${name}: ${min} to ${max}, mean ${mean}${cycle}`
    })
    .join('\n')
}
