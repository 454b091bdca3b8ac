import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { ByteReader } from './byte-reader.ts'

const [PCM, FLOAT, EXTENSIBLE] = [1, 3, 0xfffe]
const CODECS: Partial<Record<number, string>> = {
  0x02: 'ADPCM',
  0x06: 'A-law',
  0x07: 'µ-law',
  0x11: 'IMA ADPCM',
  0x31: 'GSM',
  0x50: 'MPEG',
  0x55: 'MP3',
}
/** No field that is read lies further into its chunk. */
const FIELD_BYTES = 40

interface WavFormat {
  /** Such as `WAV, 16-bit PCM, 2 channels, 48000 Hz`. */
  text: string
  rateHz: number
  channels: number
  sampleBytes: number
  /** Full scale is 1. */
  decode(bytes: Buffer, at: number): number
}

export interface WavHeader extends WavFormat {
  dataBytes: number
  /** The writer did not know the length, so `dataBytes` is a placeholder. */
  isOpenEnded: boolean
  /** The position in the stream at which the file ends, according to the header. */
  end: number
}

export async function beginsLikeWav(input: ByteReader): Promise<boolean> {
  const head = (await input.peek(12)).toString('latin1', 0, 12)
  return /^(?:RIF[FX]|[RB][FW]64)(?:.{4}WAVE|.{0,7})$/s.test(head)
}

export function makeRawHeader(rateHz: number): WavHeader {
  const format = { text: `raw S16_LE, ${rateHz} Hz`, rateHz, channels: 1, sampleBytes: 2 }
  return { ...format, decode: chooseDecoder(PCM, 2, false), dataBytes: Infinity, end: Infinity, isOpenEnded: true }
}

/** Reads up to the first sample. @throws {CodedError} E_INPUT_SYNTAX */
export async function readWavHeader(input: ByteReader, name: string): Promise<WavHeader> {
  async function take(length: number): Promise<Buffer> {
    const bytes = await input.take(length)
    if (bytes.length < length) refuse(`${name} is cut off within its WAV header, before the first sample`)
    return bytes
  }
  const [start, riff] = [input.position + 8, await take(12)]
  const isBig = riff.toString('latin1', 0, 4) === 'RIFX'
  const readSize = (chunk: Buffer): number => (isBig ? chunk.readUInt32BE(4) : chunk.readUInt32LE(4))
  let riffBytes = readSize(riff)
  let format: WavFormat | undefined
  let longDataBytes: number | undefined
  for (;;) {
    const chunk = await take(8)
    const [id, size] = [chunk.toString('latin1', 0, 4), readSize(chunk)]
    if (!/^[ -~]{4}$/.test(id)) refuse(`${name} has a damaged WAV header at byte ${input.position - 8}`)
    if (id === 'data') {
      if (format === undefined) refuse(`${name} has no chunk "fmt" before its samples`)
      const [dataBytes, end] = [longDataBytes ?? size, start + riffBytes]
      const isUnset = dataBytes === 0 && (end <= input.position || isPlaceholder(riffBytes))
      return { ...format, dataBytes, end, isOpenEnded: isUnset || isPlaceholder(dataBytes) }
    }
    const next = input.position + size
    const fields = await take(Math.min(size, FIELD_BYTES))
    if (id === 'fmt ') format = parseFormat(fields, isBig, name)
    if (id === 'ds64' && size >= 16)
      [riffBytes, longDataBytes] = [Number(fields.readBigUInt64LE(0)), Number(fields.readBigUInt64LE(8))]
    await input.skipTo(next)
    // A chunk of odd length is padded, but some writers forget that.
    if (size % 2 === 1 && !/^\w/.test((await input.peek(1)).toString('latin1', 0, 1))) await take(1)
  }
}

/** A program that writes to a pipe gives a length at or just under the largest that it can write. */
function isPlaceholder(bytes: number): boolean {
  return bytes >= 2 ** 62 || [2 ** 31, 2 ** 32].some((limit) => bytes <= limit && bytes >= limit - 2 ** 16)
}

function parseFormat(fields: Buffer, isBig: boolean, name: string): WavFormat {
  function read(at: number, length = 2): number {
    if (at + length > fields.length) refuse(`${name} has a chunk "fmt" that is too short`)
    return isBig ? fields.readUIntBE(at, length) : fields.readUIntLE(at, length)
  }
  const [tag, channels, rateHz, frameBytes, bits] = [read(0), read(2), read(4, 4), read(12), read(14)]
  const codec = tag === EXTENSIBLE ? read(24) || read(26) : tag
  if (codec !== PCM && codec !== FLOAT)
    refuse(
      `${name} is compressed with ${CODECS[codec] ?? `the codec 0x${codec.toString(16)}`}`,
      'convert it to PCM, as with `sox IN.wav -e signed -b 16 OUT.wav`',
    )
  const sampleBytes = frameBytes / channels
  const kind = `${bits}-bit ${codec === PCM ? 'PCM' : 'float'}`
  const text = `WAV, ${kind}, ${channels} channel${channels === 1 ? '' : 's'}, ${rateHz} Hz`
  if (!(codec === PCM ? [1, 2, 3, 4] : [4, 8]).includes(sampleBytes) || bits > 8 * sampleBytes || rateHz * bits === 0)
    refuse(`${name} has a format that cannot be read: ${text}, in frames of ${frameBytes} bytes`)
  // arecord's S24_LE fills the low three of four bytes, whereas an extensible file fills the high ones.
  const width = tag === PCM && !isBig ? Math.ceil(bits / 8) : sampleBytes
  const decode = chooseDecoder(codec, width, isBig)
  const decodePadded: typeof decode = (bytes, at) =>
    bytes[at + width]! % 255 === 0
      ? decode(bytes, at)
      : refuse(`the samples of ${name} fill more than the ${bits} bits that its header declares`)
  return { text, rateHz, channels, sampleBytes, decode: width < sampleBytes ? decodePadded : decode }
}

function chooseDecoder(codec: number, width: number, isBig: boolean): WavFormat['decode'] {
  if (width === 1) return (bytes, at) => bytes[at]! / 128 - 1
  if (width === 8) return (bytes, at) => (isBig ? bytes.readDoubleBE(at) : bytes.readDoubleLE(at))
  if (codec === FLOAT) return (bytes, at) => (isBig ? bytes.readFloatBE(at) : bytes.readFloatLE(at))
  const fullScale = 2 ** (8 * width - 1)
  return (bytes, at) => (isBig ? bytes.readIntBE(at, width) : bytes.readIntLE(at, width)) / fullScale
}

function refuse(message: string, hint = 'copy or export the recording again'): never {
  throw new CodedError('E_INPUT_SYNTAX', message, { hint })
}
