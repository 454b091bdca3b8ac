import { mulberry32 } from '../../../../node/sensing/inputs/ingest/index.ts'

/** How to save the recording. All that is left out is as in plain CSV. */
export interface Saved {
  separator?: string
  /** ends of line */
  end?: string
  encoding?: 'utf8' | 'marked' | 'utf16le' | 'utf16be'
  header?: readonly string[] | null
  above?: readonly string[]
  below?: readonly string[]
  after?: readonly string[]
  quote?: boolean
  time?: (seconds: number, row: number) => string
  value?: (value: number, row: number) => string
  note?: (row: number) => string
  /** changes the rows when they are written */
  lines?: (lines: string[]) => string[]
}

export const STEP_S = 60
/** 30 January 2026, 22:00 UTC: a month and a day that cannot be taken for each other, and a midnight. */
const START_S = Date.UTC(2026, 0, 30, 22) / 1000

const random = mulberry32(3)

/** Four hours of a rhythm of ten minutes, with noise. */
export const VALUES = Array.from({ length: 240 }, (_, k) =>
  Number((1250 + 300 * Math.cos((2 * Math.PI * k) / 10 + 0.4) + 250 * (random() - 0.5)).toFixed(1)),
)

export function saved(how: Saved = {}): Buffer {
  const { separator = ',', end = '\n', quote = false, header = ['time', 'température', 'note'] } = how
  const { time = (seconds) => `${seconds}`, value = (number) => `${number}`, note = () => 'ok' } = how
  const cell = (text: string) =>
    quote || text.includes(separator) || /["\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text
  const row = (cells: readonly string[]) => cells.map(cell).join(separator)
  const rows = VALUES.map((number, k) => row([time(START_S + k * STEP_S, k), value(number, k), note(k)]))
  const top = [...(how.above ?? []), ...(header === null ? [] : [row(header)]), ...(how.below ?? [])]
  const lines = [...top, ...rows, ...(how.after ?? [])]
  return encoded(`${(how.lines?.(lines) ?? lines).join(end)}${end}`, how.encoding ?? 'utf8')
}

function encoded(text: string, encoding: NonNullable<Saved['encoding']>): Buffer {
  if (encoding === 'utf8') return Buffer.from(text, encoding)
  if (encoding === 'marked') return Buffer.from(`\ufeff${text}`)
  const wide = Buffer.from(`\ufeff${text}`, 'utf16le')
  return encoding === 'utf16be' ? wide.swap16() : wide
}
