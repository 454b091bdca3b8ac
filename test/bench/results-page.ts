import { isMet, type Figure, type Report } from './figure.ts'
import { ASKED } from './results-asked.ts'
import { SECTIONS, type Row } from './results-rows.ts'

const INTRODUCTION = `# Benchmarks

Each heading names a group. \`npm run bench -- GROUP\` prints all its figures, their targets and the details of its method, and \`--write\` also updates
this page. Nodes and peers share one machine. Times and ratios depend strongly on the CPU, and a ratio can differ by a quarter between two runs. Ratios come from the exact values. Unless a group says otherwise, it was
measured on these days and on this machine:`
const COLUMNS = ['task', 'Kairos', 'peer', 'Kairos is']
const TIME_UNITS = ['s', 'ms', 'µs']
const SPEED = { more: 'faster', less: 'slower', same: 'as fast' }
const SIZE = { more: 'larger', less: 'smaller', same: 'as large' }
const MISSING = 'not measured'

/** A report also says what has disturbed its measurement. */
export type Measured = Record<string, (Report & { disturbances?: string[] }) | { error: string }>

/**
 * Returns RESULTS.md with the groups that were measured again. A group that failed keeps its earlier figures.
 *
 * @param run - one line with the day of this run, a comma, and its machine
 */
export function updatedPage(old: string, measured: Measured, run: string): string {
  const [head = '', ...parts] = old.split(/^(?=## )/m).map((part) => part.trimEnd())
  const groups = ['asked', ...Object.keys(SECTIONS)].map((name) => {
    const report = measured[name]
    if (report !== undefined && !('error' in report)) return { name, report }
    return { name, kept: parts.find((part) => part.startsWith(`## ${name}\n`)) }
  })
  const before = groups.some(({ kept }) => kept !== undefined) ? head.split('\n').at(-1)! : run
  const isUsual = machineOf(before) === machineOf(run)
  const usual = isUsual && groups.some(({ report }) => report !== undefined) ? extendDays(before, run) : before
  const note = isUsual ? [] : [`This group: ${whatDiffers(run, before)}.`]
  const sections = groups.flatMap(({ name, report, kept }) =>
    report === undefined
      ? (kept ?? [])
      : [...(name === 'asked' ? askedSection(report) : section(name, report)), ...noteOn(report), ...note],
  )
  return `${[INTRODUCTION, usual, ...sections].join('\n\n')}\n`
}

const noteOn = ({ disturbances = [] }: { disturbances?: string[] }): string[] =>
  disturbances.length === 0 ? [] : [disturbances.join(' ')]

const machineOf = (run: string): string => run.slice(run.indexOf(', '))

/** @returns the day of the run, and the parts of its machine that the page's machine lacks */
function whatDiffers(run: string, usual: string): string {
  const partsOf = (line: string): string[] => line.replace(/\.$/, '').split(', ')
  const shared = partsOf(usual).slice(1)
  const own = partsOf(run).filter((part) => !shared.includes(part))
  return own.join(', ')
}

/** Groups that ran on the same machine share one line, which gives the first and the last of their days. */
function extendDays(before: string, run: string): string {
  const [first = ''] = before.split(/ to |, /)
  return run.startsWith(`${first}, `) ? run : `${first} to ${run}`
}

function section(name: string, report: Report): string[] {
  const { rows, method = [], remarks = /./ } = SECTIONS[name]!
  // An optional peer that did not run is left out, unless the task would vanish with it.
  const isIdle = (one: Row, at: number): boolean =>
    one.length === 4 && rows[at - 1]?.[0] === one[0] && find(report.figures, one[3]) === undefined
  const isMeasured = ([, ours]: Row): boolean => [ours].flat().some((one) => find(report.figures, one) !== undefined)
  const cells = rows.filter((one, at) => isMeasured(one) && !isIdle(one, at)).map((one) => cellsOf(one, report.figures))
  const head = COLUMNS.slice(0, Math.max(2, ...cells.map(({ length }) => length)))
  const table = [head, head.map(() => '---'), ...cells].map((line) => row(head.map((_, at) => line[at] ?? '')))
  return [
    `## ${name}`,
    table.join('\n'),
    [method, report.remarks.filter((text) => remarks.test(text))].flat().join('\n'),
  ].filter((text) => text !== '')
}

/** The first figure of a row decides whether the row is met. */
function askedSection({ figures, remarks }: Report): string[] {
  const cells = ASKED.map(([task, asked, names, method]) => {
    const [first, ...others] = names.map((name) => find(figures, name))
    const mark = first !== undefined && isMet(first) === false ? ', **missed**' : ''
    return [task, asked, [amount(first) + mark, ...others.map(amount)].join('; '), method]
  })
  const head = ['task', 'asked for', 'measured', 'method']
  return ['## asked', [head, head.map(() => '---'), ...cells].map(row).join('\n'), remarks.join('\n')]
}

function cellsOf(one: Row, figures: Figure[]): string[] {
  if (one.length === 2) return [one[0], one[1].map((name) => amount(find(figures, name))).join('; ')]
  const [task, ours, peer, theirs] = one
  const [own, other] = [find(figures, ours), find(figures, theirs)]
  // The name of a peer's figure may hold the peer's version.
  const version = other?.name.match(/ \d+\.\d+\.\d+/)?.[0] ?? ''
  return [task, amount(own), `${peer}${version}: ${amount(other)}`, own && other ? verdict(own, other) : '']
}

function find(figures: Figure[], name: string): Figure | undefined {
  const pattern = new RegExp(`^${name.replace(/[^\w *]/g, '\\$&').replaceAll('*', '.*')}$`)
  return figures.find((figure) => !figure.isDetail && Number.isFinite(figure.value) && pattern.test(figure.name))
}

/** Both figures must be times, rates or sizes, in the same unit. */
function verdict(own: Figure, other: Figure): string {
  const ratio = own.value / other.value
  if (['B', 'MB', 'min'].includes(own.unit)) return inWords(ratio, SIZE)
  return inWords(TIME_UNITS.includes(own.unit) ? 1 / ratio : ratio, SPEED)
}

function inWords(ratio: number, { more, less, same }: typeof SPEED): string {
  const factor = Math.max(ratio, 1 / ratio).toFixed(2)
  return factor === '1.00' ? same : `${factor} × ${ratio > 1 ? more : less}`
}

function amount(figure: Figure | undefined): string {
  if (figure === undefined) return MISSING
  return figure.unit === '× NumPy'
    ? inWords(figure.value, SPEED)
    : `${shown(figure.value, countDigits(figure))} ${figure.unit}`
}

/** Times and rates vary by several per cent between runs, sizes vary less, and counts hardly at all. */
function countDigits({ value, unit }: Figure): number {
  // A share that is nearly whole must not be rounded to 100 %.
  if (unit === '%') return value > 99 && value < 100 ? 4 : 3
  if (/^(agents|connections|cycles|epochs|syncs|terms|)$/.test(unit)) return 4
  return /^([kMG]i?)?B$/.test(unit) ? 3 : 2
}

export function row(cells: string[]): string {
  return `| ${cells.join(' | ')} |`
}

export function shown(value: number, digits = 4): string {
  return value.toLocaleString('en', { maximumSignificantDigits: digits }).replaceAll(',', ' ')
}
