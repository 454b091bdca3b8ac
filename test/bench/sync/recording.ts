import { readFile } from 'node:fs/promises'

/** The interpolation uses this many samples on each side. */
const TAPS = 8

/** A recording of 50 Hz mains. Times are seconds since its beginning. */
export interface Recording {
  readonly seconds: number
  voltsAt(time: number): number
  /** The cycles so far. They are counted at the zero crossings, and so owe nothing to the product's own fit. */
  cyclesAt(time: number): number
}

/** Reads the first channel of a WAV file with 16 bits and at least 200 samples a second. */
export async function readRecording(path: string): Promise<Recording> {
  const file = await readFile(path)
  const [format, data] = [file.indexOf('fmt '), file.indexOf('data') + 8]
  if (format < 0 || file.readUInt16LE(format + 22) !== 16) throw new Error(`${path} is not a WAV file with 16 bits`)
  const [frameBytes, rateHz] = [file.readUInt16LE(format + 20), file.readUInt32LE(format + 12)]
  const length = Math.floor((file.length - data) / frameBytes)
  const samples = Float64Array.from({ length }, (_, at) => file.readInt16LE(data + at * frameBytes))
  const voltsAt = (time: number): number => interpolated(samples, time * rateHz)
  const crossings: number[] = []
  for (let at = TAPS; at < length - TAPS; at++) {
    if (!(samples[at]! < 0 && samples[at + 1]! >= 0) || at / rateHz - (crossings.at(-1) ?? -1) < 0.015) continue
    let [low, high] = [at / rateHz, (at + 1) / rateHz]
    for (let round = 0; round < 12; round++) {
      const middle = (low + high) / 2
      if (voltsAt(middle) < 0) low = middle
      else high = middle
    }
    crossings.push(low)
  }
  function cyclesAt(time: number): number {
    const at = crossings.findLastIndex((crossing) => crossing <= time)
    return at + (time - crossings[at]!) / (crossings[at + 1]! - crossings[at]!)
  }
  return { seconds: length / rateHz, voltsAt, cyclesAt }
}

/** Stands in for a recording: 21 mHz fast, and wandering by 15 mHz. */
export function syntheticRecording(): Recording {
  const cyclesAt = (time: number): number => 50.021 * time + 0.015 * 15 * Math.sin(time / 15)
  return { seconds: Infinity, cyclesAt, voltsAt: (time) => 325 * Math.cos(2 * Math.PI * cyclesAt(time)) }
}

/** Lanczos interpolation. */
function interpolated(samples: Float64Array, place: number): number {
  const sinc = (x: number): number => (x === 0 ? 1 : Math.sin(Math.PI * x) / (Math.PI * x))
  let sum = 0
  for (let at = Math.floor(place) - TAPS + 1; at <= Math.floor(place) + TAPS; at++)
    sum += (samples[at] ?? 0) * sinc(place - at) * sinc((place - at) / TAPS)
  return sum
}
