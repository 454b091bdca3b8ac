import prettyMs from 'pretty-ms'

// C0 and C1 controls, and the marks that turn the direction of text around.
// oxlint-disable-next-line no-control-regex
const UNPRINTABLE = /[\u0000-\u001f\u007f-\u009f\u200e\u200f\u202a-\u202e\u2066-\u2069]/g

/** Makes text of a peer harmless for a terminal: no escape sequences, one line. */
export function printable(text: string): string {
  return text.replace(UNPRINTABLE, '�')
}

/** Like `printable`, but keeps line breaks and tabs. */
export function printableLines(text: string): string {
  return text.replaceAll('\r\n', '\n').replace(/[^\n\t]+/g, printable)
}

const MAX_SHOWN = 1000

/** Cuts a value that would flood a terminal, and gives its size. Without a width, as in a pipe, the value stays whole. */
export function shortened(text: string, width: number | undefined, bytes = Buffer.byteLength(text)): string {
  if (width === undefined || text.length <= MAX_SHOWN) return text
  return `${text.slice(0, width).toWellFormed()}… (${humanSize(bytes)}; -l shows all)`
}

/** @returns for example `1 key`, `2 keys` */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}

/** Quoted where a POSIX shell needs it. */
export function shellWord(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${printable(text).replaceAll("'", "'\\''")}'`
}

/**
 * Left-aligned columns, two spaces apart; a column whose cells are all numbers goes right.
 *
 * @param header - column titles; none for a plain list
 */
export function table(header: string[], rows: string[][]): string {
  const cells = rows.map((row) => row.map(printable))
  const all = header.length === 0 ? cells : [header, ...cells]
  const count = Math.max(0, ...all.map((row) => row.length))
  const columns = Array.from({ length: count }, (_, i) => ({
    width: Math.max(...all.map((row) => (row[i] ?? '').length)),
    right: cells.length > 0 && cells.every((row) => /^-?[\d.]+( ?[A-Za-z%]+)?$|^-?$/.test(row[i] ?? '')),
  }))
  const layOut = (row: string[]) =>
    columns.map(({ width, right }, i) => (right ? (row[i] ?? '').padStart(width) : (row[i] ?? '').padEnd(width)))
  return all.map((row) => `${layOut(row).join('  ').trimEnd()}\n`).join('')
}

/** `label  value` lines; a value that is wider than the terminal goes on below where it begins. */
export function list(pairs: [label: string, value: string][], width?: number): string {
  const labels = Math.max(0, ...pairs.map(([label]) => label.length)) + 3
  const lines = pairs.flatMap(([label, value]) => {
    const [first = '', ...more] = width === undefined ? [value] : folded(printable(value), Math.max(20, width - labels))
    return [[`${label}:`, first], ...more.map((line) => ['', line])]
  })
  return table([], lines)
}

/** Lines of at most this width, broken between words; a word that is longer stays whole, and a number with what it is of. */
export function folded(text: string, width: number): string[] {
  const lines: string[] = []
  let line = ''
  for (const word of text.split(/ (?![\d%])/)) {
    if (line !== '' && line.length + 1 + word.length > width) {
      lines.push(line)
      line = word
    } else line = line === '' ? word : `${line} ${word}`
  }
  return [...lines, line]
}

const SIZES = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB']

/** @returns for example `1.5 MiB` */
export function humanSize(bytes: number): string {
  const step = bytes < 1 ? 0 : Math.min(SIZES.length - 1, Math.floor(Math.log2(bytes) / 10))
  const value = bytes / 1024 ** step
  return `${step === 0 || value >= 100 ? Math.round(value) : value.toFixed(1)} ${SIZES[step]}`
}

/** @returns for example `3d 4h`, `5m 2s`, `0.4s` */
export function humanDuration(seconds: number): string {
  if (!Number.isFinite(seconds)) return 'an unknown time'
  if (seconds < 10) return `${Math.max(0, seconds).toFixed(1)}s`
  return prettyMs(1000 * Math.floor(seconds), { unitCount: 2, hideYear: true })
}

const MAX_NAMED = 10

/** Names the first few, and counts the rest. @param count - how many there are, if `names` has only the first */
export function someOf(names: readonly string[], count = names.length, maxNamed = MAX_NAMED): string {
  const named = names.slice(0, maxNamed)
  return `${named.join(', ')}${count > named.length ? ` and ${count - named.length} more` : ''}`
}
