import type { Rows } from './rows.ts'

const US_A_DAY = 86_400_000_000
const TWO_DIGITS = Array.from({ length: 60 }, (_, number) => String(number).padStart(2, '0'))
const encoder = new TextEncoder()

/** Writes times as RFC 3339 in UTC. All have six decimals, because pandas infers one format for a whole column. */
function timeWriter(): (timeUs: number) => string {
  let [day, date, second, prefix] = [NaN, '', NaN, '']
  return (timeUs) => {
    const now = Math.floor(timeUs / 1e6)
    if (now !== second) {
      if (Math.floor(timeUs / US_A_DAY) !== day) {
        day = Math.floor(timeUs / US_A_DAY)
        date = new Date(now * 1000).toISOString().slice(0, -13)
      }
      const ofDay = now - day * 86_400
      second = now
      prefix = `${date}${TWO_DIGITS[Math.floor(ofDay / 3600)]}:${TWO_DIGITS[Math.floor(ofDay / 60) % 60]}:${TWO_DIGITS[ofDay % 60]}.`
    }
    return `${prefix}${String(timeUs - now * 1e6).padStart(6, '0')}Z`
  }
}

/** The shortest text that is read back as the same bits. */
function numberText(value: number): string {
  return Object.is(value, -0) ? '-0.0' : String(value)
}

/** A spreadsheet would execute a name that begins like a formula, so such a name gets an apostrophe. */
function csvName(name: string): string {
  return `"${name.replace(/^(?=\s*[=+\-@]|[\t\r])/, "'").replaceAll('"', '""')}"`
}

export async function* csvOf(
  names: readonly string[],
  source: AsyncIterable<Rows>,
  hasSeries: boolean,
): AsyncGenerator<Uint8Array> {
  const timeText = timeWriter()
  yield encoder.encode(`time,site,${hasSeries ? 'series,' : ''}${names.join(',')}\n`)
  for await (const { site, series, timesUs, columns } of source) {
    const middle = `,${csvName(site)}${series === undefined ? '' : `,${csvName(series)}`}`
    let text = ''
    for (let at = 0; at < timesUs.length; at++) {
      text += timeText(timesUs[at]!) + middle
      for (const column of columns) text += `,${numberText(column[at]!)}`
      text += '\n'
    }
    yield encoder.encode(text)
  }
}

export async function* ndjsonOf(names: readonly string[], source: AsyncIterable<Rows>): AsyncGenerator<Uint8Array> {
  const timeText = timeWriter()
  const keys = names.map((name) => `,"${name}":`)
  for await (const { site, series, timesUs, columns } of source) {
    const middle = `",${JSON.stringify({ site, series }).slice(1, -1)}`
    let text = ''
    for (let at = 0; at < timesUs.length; at++) {
      text += `{"time":"${timeText(timesUs[at]!)}${middle}`
      for (let k = 0; k < columns.length; k++) text += keys[k]! + numberText(columns[k]![at]!)
      text += '}\n'
    }
    yield encoder.encode(text)
  }
}
