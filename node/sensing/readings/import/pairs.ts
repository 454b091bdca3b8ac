// The body of an import: two little-endian doubles for each reading, its time in Unix microseconds and its value.
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { isReading, type Columns } from '../format/columns.ts'

const PAIR_BYTES = 16
/** The clock of a logger may be this far ahead. */
const MAX_AHEAD_MS = 60_000

export function pairBytes(pairs: readonly number[]): Uint8Array {
  const view = new DataView(new ArrayBuffer(8 * pairs.length))
  for (let at = 0; at < pairs.length; at++) view.setFloat64(8 * at, pairs[at]!, true)
  return new Uint8Array(view.buffer)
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
    throw new CodedError('E_INPUT_TIME', 'the time lies in the future', {
      hint: 'if the times are local, give their zone, such as --zone Europe/Berlin',
    })
  if (!Number.isInteger(timeUs) || timeUs < 0)
    throw new CodedError('E_INPUT_TIME', `${timeUs} is not a time in whole Unix microseconds`)
  if (!isReading(timeUs, value))
    throw new CodedError('E_INPUT_NUMBER', `the value ${value} is too large`, {
      hint: `if it marks a missing value, give --missing ${value}`,
    })
}

/** Reads and checks the body of an import. @throws {CodedError} as `checkReading`; E_INVALID_INPUT */
export async function* batchesOf(body: AsyncIterable<Uint8Array>, now: () => number): AsyncGenerator<Columns> {
  let rest: Uint8Array = new Uint8Array()
  for await (const chunk of body) {
    const bytes = Buffer.concat([rest, chunk])
    const whole = bytes.length - (bytes.length % PAIR_BYTES)
    const [batch, nowMs] = [columnsOfPairs(bytes.subarray(0, whole)), now()]
    for (let at = 0; at < batch.values.length; at++) checkReading(batch.timesUs[at]!, batch.values[at]!, nowMs)
    rest = bytes.subarray(whole)
    if (whole > 0) yield batch
  }
  if (rest.length > 0) throw new CodedError('E_INVALID_INPUT', 'the body ends within a reading, which has 16 bytes')
}
