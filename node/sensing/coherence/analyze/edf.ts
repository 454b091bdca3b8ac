import { open, stat, type FileHandle } from 'node:fs/promises'
import { CodedError } from '../../../../protocols/shared/errors.ts'

const BLOCK_BYTES = 256
const BDF_MARK = '\u00FFBIOSEMI'
/** The specification recommends 61 440 bytes. */
const MAX_RECORD_BYTES = 2 ** 26
/** The widths of a channel's fields: label, sensor, unit, physical and digital range, filter, samples and a spare one. */
const WIDTHS = [16, 80, 8, 8, 8, 8, 8, 80, 8, 32]

export interface EdfChannel {
  readonly label: string
  /** Samples in each data record. */
  readonly samples: number
  /** The byte offset of the channel's samples in a record. */
  readonly at: number
  /** A physical value is `gain` times the digital one, plus `offset`. */
  readonly gain: number
  readonly offset: number
}

/** The header of a recording in the European Data Format, or in BioSemi's variant of it with 24 bits. */
export interface Edf {
  readonly path: string
  /** `EDF`, `EDF+C`, `EDF+D`, or the same with `BDF`. */
  readonly form: string
  readonly sampleBytes: number
  readonly headerBytes: number
  readonly recordBytes: number
  readonly recordS: number
  readonly records: number
  readonly channels: readonly EdfChannel[]
  /** The first channel of annotations, which gives the time of each record. */
  readonly annotations: EdfChannel | undefined
  readonly warnings: readonly string[]
}

/** A table whose columns are padded with spaces can begin with the same mark, but its lines end. */
export function beginsLikeEdf(bytes: Buffer): boolean {
  const head = bytes.toString('latin1', 0, BLOCK_BYTES)
  return head.startsWith(BDF_MARK) || (head.startsWith('0       ') && !/[\r\n]/.test(head))
}

/**
 * @returns undefined for any other file, and for a pipe, whose first bytes could not be read again
 * @throws {CodedError} E_INPUT_SYNTAX for a damaged header
 */
export async function readEdfHeader(path: string): Promise<Edf | undefined> {
  const info = await stat(path).catch(() => undefined)
  const file = info?.isFile() === true ? await open(path).catch(() => undefined) : undefined
  if (file === undefined) return undefined
  try {
    const first = await readAt(file, 0, BLOCK_BYTES)
    if (!beginsLikeEdf(first)) return undefined
    const head = first.toString('latin1')
    const isBdf = head.startsWith(BDF_MARK)
    const count = Number(head.slice(252))
    check(
      path,
      head.length === BLOCK_BYTES && Number.isInteger(count) && count > 0,
      'the number of signals is not valid',
    )
    const rest = (await readAt(file, BLOCK_BYTES, count * BLOCK_BYTES)).toString('latin1')
    check(path, rest.length === count * BLOCK_BYTES, 'the file ends within its header')
    return headerOf(path, { head, rest, sampleBytes: isBdf ? 3 : 2, size: info!.size })
  } finally {
    await file.close()
  }
}

function headerOf(path: string, parts: { head: string; rest: string; sampleBytes: number; size: number }): Edf {
  const { head, rest, sampleBytes, size } = parts
  const all = channelsOf(path, rest, sampleBytes)
  const isAnnotations = ({ label }: EdfChannel): boolean => /^[EB]DF Annotations$/.test(label)
  const channels = all.filter((channel) => !isAnnotations(channel))
  const headerBytes = head.length + rest.length
  const recordBytes = all.reduce((sum, { samples }) => sum + samples * sampleBytes, 0)
  const [declared, recordS] = [numberOf(head.slice(236, 244)), numberOf(head.slice(244, 252))]
  if (channels.length === 0) throw new CodedError('E_INPUT_EMPTY', `${path} holds only annotations, and no signal`)
  check(path, recordS > 0 && recordS < Infinity, 'the duration of a data record is not a positive number')
  check(path, recordBytes <= MAX_RECORD_BYTES, `a data record is larger than ${MAX_RECORD_BYTES} bytes`)
  const present = Math.floor((size - headerBytes) / recordBytes)
  return {
    path,
    form: /^[EB]DF\+[CD]/.exec(head.slice(192))?.[0] ?? (sampleBytes === 3 ? 'BDF' : 'EDF'),
    sampleBytes,
    headerBytes,
    recordBytes,
    recordS,
    // A recorder writes -1 until it closes the file.
    records: declared > 0 ? Math.min(declared, present) : present,
    channels,
    annotations: all.find(isAnnotations),
    warnings: declared > present ? [`the file is cut off: it holds ${present} of ${declared} data records`] : [],
  }
}

function channelsOf(path: string, text: string, sampleBytes: number): EdfChannel[] {
  const count = text.length / BLOCK_BYTES
  let at = 0
  return Array.from({ length: count }, (_, index) => {
    let from = 0
    const [label = '', , , ...fields] = WIDTHS.map((width) => {
      const start = from + index * width
      from += count * width
      return text
        .slice(start, start + width)
        .replaceAll('\0', ' ')
        .trim()
    })
    const [low = NaN, high = NaN, digitalLow = NaN, digitalHigh = NaN, , samples = NaN] = fields.map(numberOf)
    check(path, Number.isInteger(samples) && samples > 0, `signal ${index + 1} has no valid number of samples`)
    const gain = (high - low) / (digitalHigh - digitalLow)
    const channel = { label, samples, at, gain, offset: low - gain * digitalLow }
    at += samples * sampleBytes
    return channel
  })
}

/** Some recorders write a decimal comma, although the specification forbids it. */
function numberOf(text: string): number {
  return Number.parseFloat(text.replace(',', '.'))
}

export interface EdfRecord {
  /** Seconds since the recording began. */
  readonly onsetS: number
  /** The physical values of each chosen channel. */
  readonly values: readonly Float64Array[]
}

export async function* readEdfRecords(edf: Edf, chosen: readonly EdfChannel[]): AsyncGenerator<EdfRecord> {
  const { path, sampleBytes, annotations } = edf
  for (const { label, gain } of chosen) check(path, Number.isFinite(gain), `the ranges of ${label} are not valid`)
  const file = await open(path)
  try {
    for (let index = 0; index < edf.records; index++) {
      const bytes = await readAt(file, edf.headerBytes + index * edf.recordBytes, edf.recordBytes)
      let onsetS = index * edf.recordS
      if (edf.form.endsWith('+D')) {
        const text = annotations && bytes.toString('latin1', annotations.at, annotations.at + 32)
        onsetS = Number(/^[+-]\d+(\.\d*)?/.exec(text ?? '')?.[0])
        check(path, !Number.isNaN(onsetS), `data record ${index + 1} does not say when it begins`)
      }
      const values = chosen.map(({ samples, at, gain, offset }) =>
        Float64Array.from(
          { length: samples },
          (_, k) => gain * bytes.readIntLE(at + k * sampleBytes, sampleBytes) + offset,
        ),
      )
      yield { onsetS, values }
    }
  } finally {
    await file.close()
  }
}

async function readAt(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, position)
  return buffer.subarray(0, bytesRead)
}

export function check(path: string, condition: boolean, problem: string): void {
  if (!condition)
    throw new CodedError('E_INPUT_SYNTAX', `${path} is not a valid EDF file: ${problem}`, { hint: 'export it again' })
}
