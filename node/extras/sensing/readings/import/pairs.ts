// The body of an import: two little-endian doubles for each reading, its time in Unix microseconds and its value.
// The time -1 names the series of the readings after it. Its value is the length of the name, which follows in UTF-8.
import { isSeriesKey, MAX_SERIES_BYTES, seriesKey, tagsOf } from '../../../../../protocols/readings/series.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { isReading, type Columns } from '../format/columns.ts'
import { PLAIN, tableOf, united, type Table } from '../format/table.ts'
import { formatOffset } from '../../../../base/cli/span-text.ts'

const PAIR_BYTES = 16
const NAME_MARK = -1
/** The clock of a logger may be this far ahead. */
const MAX_AHEAD_MS = 60_000

export function pairBytes(pairs: readonly number[]): Uint8Array {
  const view = new DataView(new ArrayBuffer(8 * pairs.length))
  for (let at = 0; at < pairs.length; at++) view.setFloat64(8 * at, pairs[at]!, true)
  return new Uint8Array(view.buffer)
}

export function encodeName(series: string): Uint8Array {
  return Buffer.concat([pairBytes([NAME_MARK, Buffer.byteLength(series)]), Buffer.from(series)])
}

/** @param bytes - whole pairs */
function columnsOfPairs(bytes: Uint8Array): Columns {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const length = bytes.length / PAIR_BYTES
  const column = (offset: number): Float64Array =>
    new Float64Array(length).map((_, at) => view.getFloat64(at * PAIR_BYTES + offset, true))
  return { timesUs: column(0), values: column(8) }
}

/** @throws {CodedError} E_INPUT_TIME, E_INPUT_NUMBER */
export function checkReading(timeUs: number, value: number, nowMs: number): void {
  if (timeUs > 1000 * (nowMs + MAX_AHEAD_MS))
    throw new CodedError(
      'E_INPUT_TIME',
      `the time lies in the future, ${formatOffset(timeUs / 1e6 - nowMs / 1000)} ahead`,
      {
        hint: 'if the times are local, give their zone, such as --zone Europe/Berlin',
      },
    )
  if (!Number.isInteger(timeUs) || timeUs < 0)
    throw new CodedError('E_INPUT_TIME', `${timeUs} is not a time in whole Unix microseconds`)
  if (!isReading(timeUs, value))
    throw new CodedError('E_INPUT_NUMBER', `the value ${value} is too large`, {
      hint: `if it marks a missing value, give --missing ${value}`,
    })
}

/** Reads and checks the body of an import. @throws {CodedError} as `checkReading`; E_INVALID_INPUT */
export async function* batchesOf(body: AsyncIterable<Uint8Array>, now: () => number): AsyncGenerator<Columns | Table> {
  let rest: Buffer = Buffer.alloc(0)
  let series: string | undefined
  for await (const chunk of body) {
    const [named, nowMs] = [[] as Table[], now()]
    for (rest = Buffer.concat([rest, chunk]); ;) {
      let end = 0
      while (end + PAIR_BYTES <= rest.length && rest.readDoubleLE(end) !== NAME_MARK) end += PAIR_BYTES
      const batch = columnsOfPairs(rest.subarray(0, end))
      for (let at = 0; at < batch.values.length; at++) checkReading(batch.timesUs[at]!, batch.values[at]!, nowMs)
      if (end > 0 && series === undefined) yield batch
      else if (end > 0) named.push(tableOf(batch, series))
      if ((rest = rest.subarray(end)).length < PAIR_BYTES) break
      const length = rest.readDoubleLE(8)
      if (!Number.isInteger(length) || length < 0 || length > MAX_SERIES_BYTES) throw invalidName()
      if (rest.length < PAIR_BYTES + length) break
      series = rest.toString('utf8', PAIR_BYTES, PAIR_BYTES + length)
      if (series !== PLAIN && !(isSeriesKey(series) && series === seriesKey(tagsOf(series)))) throw invalidName()
      rest = rest.subarray(PAIR_BYTES + length)
    }
    if (named.length > 0) yield united(named)
  }
  if (rest.length > 0) throw new CodedError('E_INVALID_INPUT', 'the body ends within a reading, which has 16 bytes')
}

function invalidName(): CodedError {
  return new CodedError('E_INPUT_TIME', `the time ${NAME_MARK} is not followed by the name of a series`)
}
