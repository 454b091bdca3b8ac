import type { HistoryRow } from '../schemas.ts'

const WIDTH = 960
const HEIGHT = 320
const PLOT = { left: 44, right: 944, top: 56, bottom: 252 }
/** The strip below the plot that marks the intervals in step. */
const STRIP = { top: 260, height: 8 }
const MAX_TICKS = 8
const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000]
const STEPS = [
  ...[1, 2, 5, 10, 20, 30].map((count) => count * MINUTE),
  ...[1, 2, 3, 6, 12].map((count) => count * HOUR),
  ...[1, 2, 7, 14].map((count) => count * DAY),
]
/** Values arrive every ten seconds. A longer pause than this is drawn as a gap. */
const LEAST_GAP_MS = MINUTE
/** A clock that stays as it is has a value every ten minutes. */
const CLOCK_GAP_MS = 11 * MINUTE

interface Picture {
  /** whose coherence it is */
  name: string
  /** Unix ms */
  from: number
  to: number
  points: number
}

type Row = HistoryRow & { begin: number; end: number }

/** Draws T_sync over time: its mean as a line, least to greatest as a band, and below where it was in step. */
export function historyPicture(history: readonly HistoryRow[], { name, from, to, points }: Picture): string {
  const rows = history.map((row): Row => ({ ...row, begin: Date.parse(row.from), end: Date.parse(row.to) }))
  const x = (time: number): number => round(PLOT.left + ((time - from) / (to - from)) * (PLOT.right - PLOT.left))
  // The rows hold the square of T_sync.
  const y = (square: number): number => round(PLOT.bottom - Math.sqrt(square) * (PLOT.bottom - PLOT.top))
  const middle = ({ begin, end }: Row): number => x((begin + end) / 2)
  const isOfClock = rows[0]?.source === 'clocks'
  const parts = unbroken(rows, Math.max(isOfClock ? CLOCK_GAP_MS : LEAST_GAP_MS, (1.5 * (to - from)) / points))
  const curves = parts.map((part) => {
    const upper = part.map((row) => `${middle(row)},${y(row.max)}`)
    const lower = part.map((row) => `${middle(row)},${y(row.min)}`).reverse()
    const line = part.map((row) => `${middle(row)},${y(row.mean)}`)
    return `<polygon class="band" points="${[...upper, ...lower].join(' ')}"/><polyline class="line" points="${line.join(' ')}"/>`
  })
  const strip = parts.flatMap((part) =>
    part.map(({ begin, end, collapsed }, at) => {
      if (collapsed === 0) return ''
      const width = Math.max(1, round(x(part[at + 1]?.begin ?? end) - x(begin)))
      return `<rect class="strip" x="${x(begin)}" y="${STRIP.top}" width="${width}" height="${STRIP.height}" opacity="${round(collapsed)}"/>`
    }),
  )
  const levels = [0, 0.25, 0.5, 0.75, 1].map(
    (level) =>
      `<path class="grid" d="M${PLOT.left} ${y(level ** 2)}H${PLOT.right}"/><text class="right" x="${PLOT.left - 8}" y="${y(level ** 2) + 4}">${level}</text>`,
  )
  const times = ticks(from, to).map(
    ({ time, label }) =>
      `<path class="grid" d="M${x(time)} ${PLOT.top}V${PLOT.bottom}"/><text class="middle" x="${x(time)}" y="290">${label}</text>`,
  )
  const title = `Coherence of ${isOfClock ? 'the clock of ' : ''}${escaped(name)}`
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${HEIGHT}" role="img" aria-label="${title}">
<style>${STYLE}</style>
<rect class="page" width="${WIDTH}" height="${HEIGHT}"/>
<text class="title" x="${PLOT.left}" y="30">${title}</text>
${LEGEND}
${[...levels, ...times, ...curves, ...strip].join('\n')}
<text class="right" x="${PLOT.right}" y="310">${spanOf(from, to)} UTC</text>
</svg>
`
}

const STYLE = `
text{font:12px system-ui,sans-serif;fill:#5b6673}.title{font-size:16px;font-weight:600;fill:#1c2530}
.right{text-anchor:end}.middle{text-anchor:middle}.page{fill:#fff}.grid{stroke:#e4e8ed}
.band{fill:#3b6fd4;opacity:.2}.line{fill:none;stroke:#2456b8;stroke-width:1.5;stroke-linejoin:round}.strip{fill:#0b8f6a;shape-rendering:crispEdges}
@media(prefers-color-scheme:dark){text{fill:#9aa7b5}.title{fill:#e8edf2}.page{fill:#12171d}.grid{stroke:#28303a}
.band{fill:#7ba4f5}.line{stroke:#9dbcff}.strip{fill:#3ecf9f}}
`

const LEGEND = `<path class="line" d="M600 26h20"/><text x="626" y="30">T_sync</text>
<rect class="band" x="700" y="20" width="20" height="12"/><text x="726" y="30">least to greatest</text>
<rect class="strip" x="820" y="22" width="20" height="8"/><text x="846" y="30">in step</text>`

/** Splits the rows at gaps. */
function unbroken(rows: readonly Row[], gapMs: number): Row[][] {
  const parts: Row[][] = []
  for (const [at, row] of rows.entries()) {
    if (at === 0 || row.begin - rows[at - 1]!.end > gapMs) parts.push([])
    parts.at(-1)!.push(row)
  }
  return parts
}

interface Tick {
  time: number
  label: string
}

function ticks(from: number, to: number): Tick[] {
  const step = STEPS.find((one) => (to - from) / one <= MAX_TICKS)
  if (step === undefined) return months(from, to)
  const first = Math.ceil(from / step) * step
  return Array.from({ length: Math.floor((to - first) / step) + 1 }, (_, at) => {
    const time = first + at * step
    return { time, label: time % DAY === 0 ? dayOf(time) : clockOf(time) }
  })
}

/** Returns a tick for the first day of each month, or of every nth month if there are too many. */
function months(from: number, to: number): Tick[] {
  const date = new Date(from)
  const found: Tick[] = []
  for (let month = 1; ; month++) {
    const time = Date.UTC(date.getUTCFullYear(), date.getUTCMonth() + month)
    if (time > to) break
    found.push({ time, label: new Date(time).toISOString().slice(0, 7) })
  }
  const every = Math.ceil(found.length / MAX_TICKS)
  return found.filter((_, at) => at % every === 0)
}

const dayOf = (time: number): string => new Date(time).toISOString().slice(0, 10)
const clockOf = (time: number): string => new Date(time).toISOString().slice(11, 16)

function spanOf(from: number, to: number): string {
  const [first, last] = [`${dayOf(from)} ${clockOf(from)}`, `${dayOf(to)} ${clockOf(to)}`]
  return `${first} to ${dayOf(from) === dayOf(to) ? clockOf(to) : last}`
}

function round(value: number): number {
  return Math.round(value * 100) / 100
}

function escaped(text: string): string {
  return text.replace(/[<>&"']/g, (character) => `&#${character.charCodeAt(0)};`)
}
