// The frames of IEEE C37.118-2005 and C37.118.2-2011. All numbers are big-endian.
import { CodedError } from '../../../../../protocols/shared/errors.ts'

const SYNC = 0xaa
/** The sync word, the size, the stream's id, the second and its fraction. */
const HEADER_BYTES = 14
const CHECKSUM_BYTES = 2
const NAME_BYTES = 16
/** A concentrator writes this integer in place of a value that it has not received. */
const ABSENT = -0x8000

export const FRAME = { data: 0, configuration: 3, command: 4 } as const
export const COMMAND = { start: 2, sendConfiguration: 5 } as const

export interface Frame {
  type: number
  streamId: number
  /** Unix time. */
  second: number
  /** In units of the configuration's time base. */
  fraction: number
  /** 0 for a locked clock. Otherwise the time is within 10^(code − 10) s of UTC, and 15 is a failed clock. */
  clockCode: number
  body: Buffer
}

export interface Channel {
  name: string
  isVoltage: boolean
  /** Volts or amperes for each step of an integer. */
  scale: number
  /** The offset of the phasor in the body of a data frame. */
  at: number
}

export interface Station {
  name: string
  id: number
  nominalHz: number
  isPolar: boolean
  isFloat: boolean
  /** The offset of the status word in the body of a data frame. */
  at: number
  channels: Channel[]
}

export interface Configuration {
  timeBase: number
  rateHz: number
  /** The length of the body of a data frame. */
  dataBytes: number
  stations: Station[]
}

/** CRC-CCITT, with the polynomial 0x1021 and the initial value 0xFFFF. */
function computeChecksum(bytes: Uint8Array): number {
  let crc = 0xffff
  for (const byte of bytes) {
    const top = (crc >> 8) ^ byte
    const mixed = top ^ (top >> 4)
    crc = ((crc << 8) ^ (mixed << 12) ^ (mixed << 5) ^ mixed) & 0xffff
  }
  return crc
}

/** The frame has version 1, which devices of both editions accept. */
export function encodeCommand(streamId: number, command: number, nowMs: number): Buffer {
  const frame = Buffer.alloc(HEADER_BYTES + 2 + CHECKSUM_BYTES)
  frame.set([SYNC, (FRAME.command << 4) | 1, 0, frame.length])
  frame.writeUInt16BE(streamId, 4)
  frame.writeUInt32BE((nowMs / 1000) >>> 0, 6)
  frame.writeUInt16BE(command, HEADER_BYTES)
  frame.writeUInt16BE(computeChecksum(frame.subarray(0, -CHECKSUM_BYTES)), HEADER_BYTES + 2)
  return frame
}

/** Cuts a stream into frames. It holds less than one frame, which has at most 64 KiB, and checks each byte once. */
export class Framer {
  #held: Buffer = Buffer.alloc(0)

  /** @returns the frames that are now complete, with a description in place of each damaged part */
  push(chunk: Uint8Array): (Frame | string)[] {
    const bytes = Buffer.concat([this.#held, chunk])
    const found: (Frame | string)[] = []
    let at = 0
    while (at + 4 <= bytes.length) {
      const [version, size] = [bytes[at + 1]! & 0x8f, bytes.readUInt16BE(at + 2)]
      if (bytes[at] !== SYNC || version < 1 || version > 2 || size < HEADER_BYTES + CHECKSUM_BYTES) {
        if (typeof found.at(-1) !== 'string') found.push('some bytes are not frames of C37.118, version 1 or 2')
        at += 1
      } else if (at + size > bytes.length) break
      else found.push(decodeFrame(bytes.subarray(at, (at += size))))
    }
    this.#held = bytes.subarray(at)
    return found
  }
}

function decodeFrame(bytes: Buffer): Frame | string {
  const end = bytes.length - CHECKSUM_BYTES
  if (computeChecksum(bytes.subarray(0, end)) !== bytes.readUInt16BE(end)) return 'a frame has a wrong checksum'
  return {
    type: bytes[1]! >> 4,
    streamId: bytes.readUInt16BE(4),
    second: bytes.readUInt32BE(6),
    clockCode: bytes[10]! & 0x0f,
    fraction: bytes.readUIntBE(11, 3),
    body: bytes.subarray(HEADER_BYTES, end),
  }
}

/** Reads the body of a CFG-2 frame. @throws {CodedError} E_INVALID_INPUT */
export function decodeConfiguration(body: Buffer): Configuration {
  let [read, dataBytes] = [0, 0]
  function take(length: number): Buffer {
    check(read + length <= body.length, 'it is too short for its stations and channels')
    return body.subarray(read, (read += length))
  }
  const word = (): number => take(2).readUInt16BE()
  const text = (): string => take(NAME_BYTES).toString().split('\0')[0]!.trim()

  function takeStation(): Station {
    const [name, id, format, phasors, analogs, digitals] = [text(), word(), word(), word(), word(), word()]
    const [at, isPolar, isFloat] = [dataBytes, (format & 1) !== 0, (format & 2) !== 0]
    const phasorBytes = isFloat ? 8 : 4
    const names = Array.from({ length: phasors }, text)
    take(NAME_BYTES * (analogs + 16 * digitals))
    const channels = names.map((channel, index) => {
      const unit = take(4)
      const scale = 1e-5 * unit.readUIntBE(1, 3)
      return { name: channel, isVoltage: unit[0] === 0, scale, at: at + 2 + index * phasorBytes }
    })
    take(4 * (analogs + digitals))
    // The count of changes follows the nominal frequency.
    const nominalHz = take(4).readUInt16BE() & 1 ? 50 : 60
    dataBytes += 2 + phasors * phasorBytes + (format & 8 ? 8 : 4) + analogs * (format & 4 ? 4 : 2) + 2 * digitals
    return { name, id, nominalHz, isPolar, isFloat, at, channels }
  }

  const timeBase = take(4).readUIntBE(1, 3)
  const stations = Array.from({ length: word() }, takeStation)
  const rate = take(2).readInt16BE()
  check(read === body.length, 'it is too long for its stations and channels')
  check(timeBase > 0, 'its time base is 0')
  check(stations.length > 0, 'it has no station')
  return { timeBase, rateHz: rate < 0 ? -1 / rate : rate, dataBytes, stations }
}

function check(condition: boolean, problem: string): void {
  if (!condition) throw new CodedError('E_INVALID_INPUT', `the PMU’s configuration is not valid, because ${problem}`)
}

/** @returns the RMS magnitude and the angle in rad, or undefined if the data frame marks the phasor as absent */
export function decodePhasor(
  body: Buffer,
  { isPolar, isFloat }: Station,
  { at, scale }: Channel,
): { magnitude: number; angle: number } | undefined {
  const first = isFloat ? body.readFloatBE(at) : isPolar ? body.readUInt16BE(at) : body.readInt16BE(at)
  const second = isFloat ? body.readFloatBE(at + 4) : body.readInt16BE(at + 2)
  if (isFloat ? !Number.isFinite(first + second) : first === ABSENT || second === ABSENT) return undefined
  // A device whose scale is unset still measures.
  const unit = isFloat || scale === 0 ? 1 : scale
  if (!isPolar) return { magnitude: unit * Math.hypot(first, second), angle: Math.atan2(second, first) }
  return first < 0 ? undefined : { magnitude: unit * first, angle: isFloat ? second : 1e-4 * second }
}

/** Returns why the flags of a data frame forbid the use of a station's values, if they do. */
export function findFlaggedFault({ body, clockCode }: Frame, { at }: Station, needsUtc: boolean): string | undefined {
  const status = body.readUInt16BE(at)
  if (status & 0x4000) return 'the PMU reports an error of its own'
  if (status & 0x8000) return 'the PMU marks its data as invalid, or is in test mode'
  if (status & 0x1000) return 'the concentrator has replaced the PMU’s times with times of arrival'
  return needsUtc && clockCode >= 10 ? 'the PMU’s clock has failed; check its antenna, or give --times host' : undefined
}

/** Whether the station has lost its source of UTC, or admits an error of more than 0.1 ms. */
export function isOffUtc({ body, clockCode }: Frame, { at }: Station): boolean {
  const status = body.readUInt16BE(at)
  return (status & 0x2000) !== 0 || ((status >> 6) & 7) > 4 || clockCode > 6
}

export function announcesChange({ body }: Frame, { stations }: Configuration): boolean {
  return stations.some(({ at }) => body.readUInt16BE(at) & 0x0400)
}
