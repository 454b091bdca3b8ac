import { expect } from 'chai'
import { analyze, type AnalysisResult, type AnalyzeOptions } from '../../../../node/sensing/coherence/index.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { IS_SAMPLE } from '../../../helpers/seeds.ts'
import { saved, STEP_S, VALUES, type Saved } from './recorded.ts'

const BASE = { file: '-', column: 'température', block: 10, periodS: 600, window: 20 } as const
const TIMED = { timeColumn: 'time' }
const RATED = { rateHz: 1 / STEP_S }

async function* chunks(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += 997) yield bytes.subarray(at, at + 997)
}

function analyzed(bytes: Buffer, more: Partial<AnalyzeOptions> = TIMED): Promise<AnalysisResult> {
  return analyze({ ...BASE, ...more }, { signal: new AbortController().signal, stdin: chunks(bytes) })
}

type Forms = Record<string, Saved | [Saved, Partial<AnalyzeOptions>]>

/** Every form gives what plain CSV gives. */
function same(title: string, forms: Forms, reference: Saved = {}): void {
  describe(`a recording with ${title}`, () => {
    let plain: AnalysisResult
    before(async () => void (plain = await analyzed(saved(reference))))
    for (const [name, form] of Object.entries(forms).filter((_, at) => !IS_SAMPLE || at % 4 === 0)) {
      const [how, more] = Array.isArray(form) ? form : [form, TIMED]
      it(name, async () => {
        const { samples, blocks, magnitudeSquared, nEff } = await analyzed(saved(how), more)
        expect([samples, blocks, nEff]).to.deep.equal([plain.samples, plain.blocks, plain.nEff])
        expect(magnitudeSquared).to.be.closeTo(plain.magnitudeSquared, 1e-7)
      })
    }
  })
}

const pad = (number: number, length = 2) => `${number}`.padStart(length, '0')

/** Parts of a date, in UTC and `hours` ahead of it. */
function at(seconds: number, hours = 0) {
  const date = new Date((seconds + hours * 3600) * 1000)
  const [day, month, year] = [pad(date.getUTCDate()), pad(date.getUTCMonth() + 1), `${date.getUTCFullYear()}`]
  const [hour, minute] = [date.getUTCHours(), pad(date.getUTCMinutes())]
  return { day, month, year, hour, minute, clock: `${pad(hour)}:${minute}`, iso: date.toISOString() }
}

const SEPARATORS = { commas: ',', semicolons: ';', tabs: '\t', bars: '|', spaces: '   ' }
const ENDS = { LF: '\n', CRLF: '\r\n', CR: '\r' }
const ENCODINGS = ['utf8', 'marked', 'utf16le', 'utf16be'] as const

const layouts = Object.entries(SEPARATORS).flatMap(([name, separator]) =>
  Object.entries(ENDS).flatMap(([ends, end]) =>
    ENCODINGS.map((encoding) => [`${name}, ${ends}, ${encoding}`, { separator, end, encoding }] as const),
  ),
)

describe('coherence: recordings as people save them', () => {
  same('other bytes between the same numbers', Object.fromEntries(layouts))

  it('are refused with the cause in an encoding that has no byte order mark', async () => {
    const refusal = (bytes: Buffer) => analyzed(bytes).catch(({ message }: Error) => message)
    const text = 'time,value,note\n1,2,\n2,3,20 °C\n'
    expect(await refusal(Buffer.from(text, 'latin1'))).to.equal('line 3: the text is not UTF-8')
    expect(await refusal(Buffer.from('time,°C\n1,2\n', 'latin1'))).to.equal('line 1: the text is not UTF-8')
    expect(await refusal(Buffer.from(text, 'utf16le'))).to.include('UTF-16 without a byte order mark')
  })

  it('keep the spaces in the names of their columns', async () => {
    for (const separator of ['\t', ', ', ' | ']) {
      const rows = VALUES.map((value, k) => [at(k * STEP_S).iso, 1, value].join(separator))
      const text = [['time', 'wind m/s', 'air °C'].join(separator), ...rows].join('\n')
      const { chosen } = await analyzed(Buffer.from(text), { column: undefined, ...TIMED })
      expect(chosen?.column).to.equal('air °C')
    }
  })

  it('are refused in words if they do not exist', async () => {
    const refusal = await analyzed(Buffer.alloc(0), { file: 'absent.csv' }).catch(({ message }: Error) => message)
    expect(refusal).to.equal('cannot read absent.csv: no such file or directory')
  })

  same('numbers written in another way', {
    'decimal comma, semicolons': { separator: ';', value: comma },
    'decimal comma, tabs': { separator: '\t', value: comma },
    'decimal comma, quoted': { value: comma },
    'decimal comma, spaces': { separator: '  ', value: comma },
    'decimal comma, points between thousands': {
      separator: ';',
      value: (v) => comma(v).replace(/^(\d)(\d{3})/, '$1.$2'),
    },
    'commas between thousands': { value: (v) => `${v.toFixed(1)}`.replace(/^(\d)(\d{3})/, '$1,$2') },
    'spaces between thousands': { value: (v) => `${v}`.replace(/^(\d)(\d{3})/, '$1 $2') },
    'narrow spaces between thousands': { value: (v) => `${v}`.replace(/^(\d)(\d{3})/, '$1\u202f$2') },
    'apostrophes between thousands': { value: (v) => `${v}`.replace(/^(\d)(\d{3})/, "$1'$2") },
    exponents: { value: (v) => v.toExponential() },
    'a plus sign': { value: (v) => `+${v}` },
    'more digits': { value: (v) => v.toFixed(12) },
    'spaces around': { value: (v) => `  ${v} ` },
    'all quoted': { quote: true },
    'full-width digits': {
      value: (v) => `${v}`.replaceAll(/\d/g, (d) => String.fromCharCode(d.charCodeAt(0) + 0xfee0)),
    },
  })

  same('times written in another way', {
    'by the rate': [{}, RATED],
    'Unix milliseconds': { time: (s) => `${s}000` },
    'Unix microseconds': { time: (s) => `${s}000000` },
    'Unix nanoseconds': { time: (s) => `${s}000000000` },
    'seconds with decimals': { time: (s) => `${s}.000` },
    'days of a spreadsheet': { time: (s) => (s / 86_400 + 25_569).toFixed(8) },
    'from 0': { time: (_, k) => `${k * STEP_S}` },
    'ISO 8601': { time: (s) => at(s).iso },
    'ISO 8601 without milliseconds': { time: (s) => at(s).iso.replace('.000', '') },
    'ISO 8601 at +05:30': { time: (s) => at(s, 5.5).iso.replace('Z', '+05:30') },
    'ISO 8601 at -0800': { time: (s) => at(s, -8).iso.replace('Z', '-0800') },
    'ISO 8601 with a decimal comma': { time: (s) => at(s).iso.replace('.', ','), separator: ';' },
    'all digits': { time: (s) => at(s).iso.replaceAll(/\D/g, '').slice(0, 14) },
    'date and time': { time: (s) => at(s).iso.slice(0, 19).replace('T', ' ') },
    'date, hours and minutes': { time: (s) => at(s).iso.slice(0, 16).replace('T', ' ') },
    'date with slashes': { time: (s) => at(s).iso.slice(0, 16).replaceAll('-', '/').replace('T', ' ') },
    'UTC behind it': { time: (s) => `${at(s).iso.slice(0, 19).replace('T', ' ')} UTC` },
    'day first, points': { time: dated(({ day, month, year, clock }) => `${day}.${month}.${year} ${clock}`) },
    'day first, slashes': { time: dated(({ day, month, year, clock }) => `${day}/${month}/${year} ${clock}`) },
    'day first, dashes and a short year': {
      time: dated(({ day, month, year, clock }) => `${day}-${month}-${year.slice(2)} ${clock}`),
    },
    'month first': { time: dated(({ day, month, year, clock }) => `${month}/${day}/${year} ${clock}`) },
    'month first, AM and PM': {
      time: dated(
        ({ day, month, year, hour, minute }) =>
          `${Number(month)}/${day}/${year} ${hour % 12 || 12}:${minute} ${hour < 12 ? 'AM' : 'PM'}`,
      ),
    },
    'named month': { time: dated(({ day, year, clock }) => `${day}-Jan-${year} ${clock}:00`) },
    'time of day, over midnight': { time: dated(({ clock }) => clock) },
    'time of day with seconds': { time: dated(({ clock }) => `${clock}:00`) },
    // In Berlin clocks went back at 01:00 UTC on 26 October 2025, and in spring forward on 29 March 2026.
    'the hour that comes twice in autumn': { time: moved(Date.UTC(2025, 9, 26), Date.UTC(2025, 9, 26, 1), [2, 1]) },
    'the hour that is left out in spring': { time: moved(Date.UTC(2026, 2, 29), Date.UTC(2026, 2, 29, 1), [1, 2]) },
    'a day that only the next one tells from a month': {
      time: (s, k) => `${dated(({ clock }) => `${k < 120 ? '01' : '02'}/02/2026 ${clock}`)(s)}`,
    },
  })

  same('more or less around the table', {
    'a title above': { above: ['Station 3,,', ''] },
    'remarks above': { above: ['# Exported: 2026-02-01', '# Source: logger 7'] },
    'settings above': { above: ['Interval,60', 'Latitude,47.6', 'Serial,1234'] },
    'a header behind a #': { header: ['# time', 'température', 'note'] },
    'a row of groups above the header': { above: ['Clock,Values,Values'] },
    'a row of units': { below: ['s,°C,'] },
    'a row of dashes for units': { below: [',-,'] },
    'a line for Excel': { above: ['sep=;'], separator: ';' },
    'a fence of Markdown': { above: ['```csv'], after: ['```'] },
    'empty rows': { lines: (lines) => lines.flatMap((line, k) => (k % 9 === 5 ? [line, ''] : [line])) },
    'rows of spaces': { lines: (lines) => lines.flatMap((line, k) => (k % 9 === 5 ? [line, '   '] : [line])) },
    'rows of separators': { after: [',,', ',,,'] },
    'an empty column behind': { lines: (lines) => lines.map((line) => `${line},`) },
    'an empty column before': { lines: (lines) => lines.map((line) => `,${line}`) },
    'other letters in the header': { header: ['TIME', 'TEMPÉRATURE', 'Note'] },
    'spaces in the header': { header: [' time ', '  température', 'note '] },
    'combined accents in the header': { header: ['time', 'température'.normalize('NFD'), 'note'] },
    'a line break in the header': [
      { header: ['time', 'température\n(°C)', 'note'] },
      { ...TIMED, column: 'température (°C)' },
    ],
    'a unit in the header that nobody asks for': { header: ['time [s]', 'température (°C)', 'note'] },
    'an end of file of DOS': { after: ['\u001a'] },
    'columns by number': [{}, { column: '2', timeColumn: '1' }],
    'no header': [{ header: null }, { column: '2', timeColumn: '1' }],
    'no header, by the rate': [{ header: null }, { column: '2', ...RATED }],
    'separators in a quoted text': { note: () => 'wind, rain; "storm"' },
    'line breaks in a quoted text': { note: (k) => (k % 7 === 0 ? 'first\nsecond, "third"\n' : '') },
    'an empty cell before a quoted one': {
      lines: (lines) => lines.map((line, k) => (k === 0 ? `a,b,${line}` : `,"x, y",${line}`)),
    },
    'a quote in the middle of a text': { lines: (lines) => lines.map((line) => `${line}5" pipe`) },
    'one column': [{ lines: only(1) }, RATED],
    'one column with a decimal comma': [{ separator: ';', value: comma, lines: only(1, ';') }, RATED],
  })

  same('JSON in each line', {
    numbers: { lines: json() },
    'another order of the keys': { lines: json(([time, value, note]) => ({ note, température: Number(value), time })) },
    'numbers as texts': { lines: json(([time, value]) => ({ time, température: value })) },
    'times as dates': {
      time: (s) => at(s).iso,
      lines: json(([time, value]) => ({ time, température: Number(value) })),
    },
    'the time under t': [{ lines: json(([t, value]) => ({ t: Number(t), température: Number(value) })) }, RATED],
    'other letters in the keys': { lines: json(([time, value]) => ({ TIME: time, Température: Number(value) })) },
    'UTF-16 and CRLF': { lines: json(), encoding: 'utf16le', end: '\r\n' },
    'a mark': { lines: json(), encoding: 'marked' },
    'half a line before': { lines: (lines) => ['ature":3.5}', ...json()(lines)] },
    'empty lines': { lines: (lines) => json()(lines).flatMap((line) => [line, '']) },
  })

  const gaps = (mark: string): Saved => ({ value: (value, k) => (k % 7 === 3 ? mark : `${value}`) })
  const marks = ['NA', 'n/a', 'NaN', 'null', 'None', '-', '--', '?', '*', '#N/A', '#DIV/0!', ' ']
  same(
    'missing values',
    {
      ...Object.fromEntries(marks.map((mark) => [`as ${mark}`, gaps(mark)])),
      'as a number': [gaps('-999'), { ...TIMED, missing: ['-999.0'] }],
      'as a word': [gaps('fault'), { ...TIMED, missing: ['Fault'] }],
      'as NaN of JSON': {
        lines: (lines) => json()(lines).map((line, k) => (k % 7 === 3 ? line.replace(/:\d+\.?\d*}/, ':NaN}') : line)),
      },
      'as null of JSON': {
        lines: (lines) => json()(lines).map((line, k) => (k % 7 === 3 ? line.replace(/:\d+\.?\d*}/, ':null}') : line)),
      },
      'in short rows': { lines: (lines) => lines.map((line, k) => (k % 7 === 4 ? line.split(',')[0]! : line)) },
      'as bad values': [gaps('1.2.3'), { ...TIMED, onBadSample: 'invalid' }],
    },
    gaps(''),
  )

  it('takes a first reading that is missing for no unit', async () => {
    for (const mark of ['NA', 'none', '']) {
      const { samples, input } = await analyzed(saved({ value: (value, k) => (k === 0 ? mark : `${value}`) }), RATED)
      expect([samples, input]).to.deep.equal([VALUES.length, 'CSV, commas between 3 columns, header in line 1, UTF-8'])
    }
    expect((await analyzed(saved({ below: ['s,°C,'] }))).input).to.include('units in line 2')
  })

  it('loses one reading to a time far ahead, and says which line it is in', async () => {
    const time = (seconds: number, k: number) => `${k === 99 ? seconds + 1e9 : seconds}`
    const { samples, magnitudeSquared } = await analyzed(saved({ time }), { ...TIMED, onBadSample: 'invalid' })
    expect(samples).to.equal(VALUES.length - 1)
    expect(magnitudeSquared).to.be.closeTo((await analyzed(saved())).magnitudeSquared, 0.01)
    const stopped = await analyzed(saved({ time })).catch((error: Error) => error.message)
    expect(stopped).to.match(/^line 101: time \d+ s is followed by \d+ s$/)
  })

  it('comes back by itself when the clock of a sensor starts over', async () => {
    const time = (_: number, k: number) => `${(k < 120 ? k + 1000 : k - 120) * STEP_S}`
    const { samples, warnings } = await analyzed(saved({ time }), { ...TIMED, onBadSample: 'invalid' })
    expect(samples).to.equal(VALUES.length - 4)
    expect(warnings.join()).to.match(/^the times start over/)
    const stopped = await analyzed(saved({ time })).catch((error: Error) => error.message)
    expect(stopped).to.equal('line 122: time 0 s does not follow 67140 s')
  })

  it('loses one reading to a bad line, whatever is wrong with it', async () => {
    const bad = ['', '"', ',"', '1', '"1,2', 'x,y', '{"a":', '\0\0', ',,,,,1', '9'.repeat(70_000)]
    const lines = (all: string[]) => all.map((line, k) => (k % 23 === 9 ? (bad[(k - 9) / 23] ?? line) : line))
    const { samples, blocks, magnitudeSquared } = await analyzed(saved({ lines }), { ...TIMED, onBadSample: 'invalid' })
    const whole = await analyzed(saved())
    expect([samples, blocks]).to.deep.equal([VALUES.length - bad.length, whole.blocks])
    expect(magnitudeSquared).to.be.closeTo(whole.magnitudeSquared, 0.02)
  })

  it('says what to do with files that are no text', async () => {
    const hints = await Promise.all(
      ['PK\u0003\u0004', '\u001f\u008b\b', 'PAR1'].map((beginning) =>
        analyzed(Buffer.from(`${beginning}\0\0\n1\n`, 'latin1')).catch(({ hint }: { hint: string }) => hint),
      ),
    )
    expect(hints).to.deep.equal([
      'save it as CSV, or unpack it',
      'unpack it, for example with gunzip',
      'save it as CSV',
    ])
  })

  it('takes an error of a spreadsheet in the first column for no remark', async () => {
    const time = (seconds: number, k: number) => (k === 4 ? '#N/A' : `${seconds}`)
    const stopped = await analyzed(saved({ time })).catch((error: Error) => error.message)
    expect(stopped).to.equal('line 6: time is empty')
  })

  inFull.it('names a number that repeats far from all others', async () => {
    for (const value of ['-999', '9999', '-32768']) {
      const { warnings } = await analyzed(saved(gaps(value)))
      expect(warnings.map((warning) => warning.split(' ')[0])).to.deep.equal([value])
    }
    expect((await analyzed(saved())).warnings).to.deep.equal([])
  })

  const refused: Record<string, [Saved, Partial<AnalyzeOptions>, string, RegExp]> = {
    'decimal commas without quotes': [
      { value: comma, lines: (l) => l.map((line) => line.replaceAll('"', '')) },
      TIMED,
      'E_INPUT_SYNTAX',
      /^line 2: 4 fields, but 3 columns/,
    ],
    'a row with more fields than the header': [
      { lines: (l) => l.map((line, k) => (k === 9 ? `${line},7` : line)) },
      TIMED,
      'E_INPUT_SYNTAX',
      /^line 10: 4 fields, but 3 columns/,
    ],
    'two columns of one name': [
      { header: ['time', 'température', 'Température '] },
      { ...TIMED, column: 'TEMPÉRATURE' },
      'E_INPUT_COLUMN',
      /^line 1: "TEMPÉRATURE" is the name of columns 2 and 3$/,
    ],
    'a column that is not there': [
      {},
      { ...TIMED, column: 'wind' },
      'E_INPUT_COLUMN',
      /^line 1: there is no column "wind"$/,
    ],
    'a name where there is no header': [
      { header: null },
      TIMED,
      'E_INPUT_COLUMN',
      /^line 1: there is no column "température", because the file has no header$/,
    ],
    'a column without a number': [
      { value: () => '' },
      TIMED,
      'E_INPUT_EMPTY',
      /^température holds no number in 240 rows$/,
    ],
    'days and months that can be each other': [
      { time: (_, k) => `${pad(k + 1)}/02/2026`, lines: (l) => l.slice(0, 12) },
      TIMED,
      'E_INPUT_TIME',
      /^line 2: "01\/02\/2026" can be 1 February or 2 January$/,
    ],
    'thousands that can be decimals': [
      { separator: ';', value: (v) => `1,${Math.round(v / 2)}` },
      TIMED,
      'E_INPUT_NUMBER',
      /^line 2: température "1,\d{3}" is ambiguous: it can mean 1\.\d{3} or 1\d{3}$/,
    ],
    'times that go backward': [
      { time: (s, k) => `${k === 9 ? s - 120 : s}` },
      TIMED,
      'E_INPUT_TIME',
      /^line 11: time \d+ s does not follow \d+ s$/,
    ],
    'a total below': [
      { after: ['Total,7,'] },
      TIMED,
      'E_INPUT_NUMBER',
      /^line 242: time is not a finite number: "Total"$/,
    ],
    'a word for a number': [
      { value: (v, k) => (k === 3 ? 'about 7' : `${v}`) },
      TIMED,
      'E_INPUT_NUMBER',
      /^line 5: température is not a finite number: "about 7"$/,
    ],
    'a quote that is never closed': [
      { lines: (l) => l.map((line, k) => (k === 5 ? `${line},"` : line)) },
      TIMED,
      'E_INPUT_SYNTAX',
      /^line 6: a quote is not closed/,
    ],
    'nothing at all': [{ lines: () => [] }, TIMED, 'E_INPUT_EMPTY', /holds no samples/],
  }
  for (const [name, [how, more, code, message]] of Object.entries(refused)) {
    it(`refuses ${name}, and says where`, async () => {
      const error = await analyzed(saved(how), more).then(
        () => ({ code: 'none', message: '' }),
        (caught: { code: string; message: string }) => caught,
      )
      expect([error.code, error.message]).to.satisfy(
        ([c, m]: [string, string]) => c === code && message.test(m),
        `${error.code} ${error.message}`,
      )
    })
  }
})

function comma(value: number): string {
  return `${value}`.replace('.', ',')
}

function dated(text: (parts: ReturnType<typeof at>) => string): (seconds: number) => string {
  return (seconds) => text(at(seconds))
}

/** Clocks on a wall, whose distance from UTC changes at a moment. */
function moved(start: number, change: number, [before, after]: readonly [number, number]) {
  return (_: number, row: number) => {
    const now = start / 1000 + row * STEP_S
    return at(now, now < change / 1000 ? before : after)
      .iso.slice(0, 16)
      .replace('T', ' ')
  }
}

/** The rows as objects, without a header. */
function json(
  object = ([time, value]: readonly string[]): object => ({ time: Number(time), température: Number(value) }),
): NonNullable<Saved['lines']> {
  return (lines) => lines.slice(1).map((line) => JSON.stringify(object(line.split(','))))
}

function only(column: number, separator = ','): NonNullable<Saved['lines']> {
  return (lines) => lines.map((line) => line.split(separator)[column]!)
}
