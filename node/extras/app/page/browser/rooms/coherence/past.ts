import type { listEpochs } from '../../../../../../mesh/chain/routes.ts'
import type { journalHistory } from '../../../../../../records/journal/routes.ts'
import type { HistoryRow } from '../../../../../../records/journal/schemas.ts'
import { ApiError, isAway, list } from '../../api.ts'

/** The history of one node over a range, or the reason why it is not available. */
export interface Past {
  name: string
  rows: HistoryRow[]
  error: ApiError | undefined
}

export interface Range {
  /** Unix ms */
  from: number
  to: number
}

/** The number of points requested for a range, about one for every two pixels. */
const POINTS = 500
const MAX_EPOCHS = 300

export async function pastOf(name: string, range: Range, signal: AbortSignal): Promise<Past> {
  const params = { ...range, points: POINTS, peer: name }
  try {
    const rows = await list<typeof journalHistory>('/api/v1/journal/history', params, signal)
    // These charts are those of the sensors. The clocks have the chart of T_global.
    return { name, rows: rows.filter(({ source }) => source === 'sensors'), error: undefined }
  } catch (error) {
    if (error instanceof ApiError && !isAway(error)) return { name, rows: [], error }
    throw error
  }
}

export interface EpochMark {
  height: number
  /** Unix ms */
  time: number
}

/** @returns undefined if the range has too many epochs to tell apart, or lies too far back */
export async function epochsIn({ from, to }: Range, signal: AbortSignal): Promise<EpochMark[] | undefined> {
  const rows = await list<typeof listEpochs>('/api/v1/epochs', { limit: MAX_EPOCHS }, signal).catch(() => [])
  const marks = rows.map(({ height, time }) => ({ height, time: Date.parse(time) }))
  const isWhole = rows.length < MAX_EPOCHS || marks.at(-1)!.time < from
  return isWhole ? marks.filter(({ time }) => time >= from && time <= to) : undefined
}

export interface Stretch {
  /** Unix ms */
  from: number
  to: number
  /** undefined where nothing was noted */
  row: HistoryRow | undefined
}

/** A pause of this many usual steps means that the node was not running. */
const PAUSE = 8

/** Each stretch lasts until the next begins. Where the node was not running, there is a gap that no line crosses. */
export function stretchesOf({ rows }: Past): Stretch[] {
  const steps = rows.slice(1).map(({ from }, k) => Date.parse(from) - Date.parse(rows[k]!.from))
  const usual = steps.toSorted((a, b) => a - b)[Math.floor(steps.length / 2)] ?? 0
  return rows.flatMap((row, k): Stretch[] => {
    const [from, end, next] = [row.from, row.to, rows[k + 1]?.from ?? row.to].map((time) => Date.parse(time))
    if (next! - end! <= PAUSE * usual) return [{ from: from!, to: next!, row }]
    return [
      { from: from!, to: end!, row },
      { from: end! + 1, to: next!, row: undefined },
    ]
  })
}

/** Exports the visible data for a spreadsheet. */
export function csvOf(pasts: readonly Past[]): string {
  const head = 'node,from,to,values,mean_t_squared,min_t_squared,max_t_squared,collapsed_share,n_eff,false_alarm'
  const lines = pasts.flatMap(({ name, rows }) =>
    rows.map(({ from, to, count, mean, min, max, collapsed, nEff, falseAlarm }) =>
      [cell(name), from, to, count, mean, min, max, collapsed, nEff ?? '', falseAlarm ?? ''].join(','),
    ),
  )
  return `${[head, ...lines].join('\r\n')}\r\n`
}

/** A spreadsheet would execute a name that begins like a formula. */
function cell(text: string): string {
  const safe = /^[=+\-@\t\r]/.test(text) ? `'${text}` : text
  return /[",\r\n]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe
}
