import { lineBytes, bytes, TableReader } from '../../inputs/index.ts'
import type { AnalyzeOptions } from './options.ts'

/** This many bytes of an input are read to see whether its times are evenly spaced. */
const HEAD_BYTES = 2 ** 20
const LEAST_TIMES = 8
/** Times are written with few digits: at 3 Hz 0.33, 0.67, 1.00. */
const TOLERANCE = 0.05
/** If a smaller share of the slots is filled, the times are not evenly spaced but merely happen to be whole numbers. */
const LEAST_FILLED = 0.75

/** An input whose beginning has been read. */
export interface Head {
  readonly chunks: readonly Uint8Array[]
  /** Whether the head is the whole input. */
  readonly isAll: boolean
}

/** The beginning of a file. */
export async function headOf(path: string, most?: number): Promise<Head> {
  const source = bytes(path)
  try {
    return await readHead(source, most)
  } finally {
    await source.return(undefined)
  }
}

/** Reads the beginning of a source, and leaves the rest in it. */
export async function readHead(source: AsyncIterator<Uint8Array>, most = HEAD_BYTES): Promise<Head> {
  const chunks: Uint8Array[] = []
  for (let length = 0; length < most;) {
    const next = await source.next()
    if (next.done === true) return { chunks, isAll: true }
    chunks.push(next.value)
    length += next.value.length
  }
  return { chunks, isAll: false }
}

/**
 * Returns the samples per second of a recording whose times are evenly spaced apart from gaps. Each sample then counts
 * as if that rate had been given.
 *
 * @returns undefined for other recordings, and for unreadable ones, whose error is reported when they are read
 */
export async function evenRate(head: Head, options: AnalyzeOptions): Promise<number | undefined> {
  const times: number[] = []
  const { column, phaseColumn, timeColumn, zone, where } = options
  const reader = new TableReader(
    { values: [column ?? phaseColumn ?? ''], time: timeColumn, zone, where, onBadSample: 'invalid', ahead: Infinity },
    {
      // A bad row has the time of the one before.
      row: (time) => void (time > (times.at(-1) ?? -Infinity) && times.push(time)),
      bad: () => undefined,
      warn: () => undefined,
    },
  )
  try {
    await readHeadTable(head, reader)
  } catch {
    return undefined
  }
  const step = evenStep(times)
  return step === undefined ? undefined : 1 / step
}

export async function readHeadTable({ chunks, isAll }: Head, reader: TableReader): Promise<void> {
  const pieces = await Array.fromAsync(lineBytes()(from(chunks)))
  // The last line of a part may be cut.
  for (const some of isAll ? pieces : pieces.slice(0, -1)) reader.take(some)
  reader.end()
}

async function* from(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* chunks
}

export function evenStep(times: readonly number[]): number | undefined {
  const [first = 0, last = 0] = [times[0], times.at(-1)]
  const steps = times.slice(1).map((time, at) => time - times[at]!)
  const usual = steps.toSorted((a, b) => a - b)[steps.length >> 1] ?? 0
  const count = Math.round((last - first) / usual)
  if (times.length < LEAST_TIMES || !(count > 0) || times.length < LEAST_FILLED * count) return undefined
  const step = (last - first) / count
  return steps.every((one) => isEven(one, step)) ? step : undefined
}

/** Whether a time follows the one before after a whole number of steps. */
export function isEven(elapsed: number, step: number): boolean {
  const count = Math.round(elapsed / step)
  return count > 0 && Math.abs(elapsed - count * step) <= TOLERANCE * step
}
