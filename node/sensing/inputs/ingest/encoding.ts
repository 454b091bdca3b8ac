import { isUtf8 } from 'node:buffer'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { encodingOf } from '../../../base/storage/encoding.ts'

export type Encoding = 'UTF-8' | 'UTF-16' | 'Windows-1252'

const UTF8 = new TextDecoder()
const WINDOWS = new TextDecoder('windows-1252')

/**
 * Decodes a chunk that holds only whole characters. Old Windows programs write one byte for each letter, which is
 * hardly ever valid UTF-8.
 */
export function decoded(bytes: Uint8Array): { text: string; encoding: Encoding } {
  const text = UTF8.decode(bytes)
  return text.includes('\ufffd') && !isUtf8(bytes)
    ? { text: WINDOWS.decode(bytes), encoding: 'Windows-1252' }
    : { text, encoding: 'UTF-8' }
}

/** The signatures of files that users mistake for text, each with the format's name and a remedy. */
const NO_TEXT = [
  ['PK\u0003\u0004', 'a spreadsheet or an archive', 'save it as CSV, or unpack it'],
  ['\u001f\u008b', 'compressed', 'unpack it, for example with gunzip'],
  ['\u0089PNG', 'a picture', 'give a table of numbers, such as a CSV file'],
  ['\u00ff\u00d8\u00ff', 'a picture', 'give a table of numbers, such as a CSV file'],
  ['PAR1', 'a Parquet file', 'save it as CSV'],
] as const

const OTHER_AUDIO = [
  [/^fLaC/, 'compressed with FLAC'],
  [/^OggS\0/, 'compressed in an Ogg file'],
  [/^ID3[^\t-\xff]\0|^\xff[\xe2\xe3\xf2\xf3\xfa\xfb]/, 'compressed with MP3'],
  [/^\0.{3}ftyp/s, 'compressed in an MP4 or M4A file'],
  [/^FORM.{4}AIF[FC]/s, 'an AIFF file'],
  [/^riff\.\x91/, 'a Wave64 file'],
  [/^(?:caff|\.snd)\0/, 'a CAF or AU file'],
] as const

/** @throws CodedError E_INPUT_SYNTAX for sound in another format than WAV */
export function refuseOtherAudio(bytes: Buffer): void {
  const [, what] = OTHER_AUDIO.find(([beginning]) => beginning.test(bytes.toString('latin1', 0, 12))) ?? []
  if (what !== undefined)
    throw new CodedError('E_INPUT_SYNTAX', `the recording is ${what}`, { hint: 'convert it to WAV with sox or ffmpeg' })
}

/** @throws CodedError E_INPUT_SYNTAX */
export function refuseNoText(bytes: Buffer): void {
  refuseOtherAudio(bytes)
  if (bytes.toString('latin1', 0, 4) === 'RIFF' && bytes.toString('latin1', 8, 12) === 'WAVE')
    throw new CodedError('E_INPUT_SYNTAX', 'the recording is not text, but a WAV file', {
      hint: 'only `kairos coherence analyze` and `kairos signal feed` read WAV',
    })
  for (const [beginning, what, hint] of NO_TEXT) {
    if (bytes.toString('latin1', 0, beginning.length) !== beginning) continue
    throw new CodedError('E_INPUT_SYNTAX', `the recording is not text, but ${what}`, { hint })
  }
}

/** Converts a UTF-16 stream to UTF-8, and passes any other stream through. */
export async function* narrowed(source: AsyncIterable<Uint8Array>, onWide: () => void): AsyncGenerator<Uint8Array> {
  let held = Buffer.alloc(0)
  let decoder: InstanceType<typeof TextDecoder> | undefined
  let isBegun = false
  for await (const chunk of source) {
    if (isBegun) {
      yield decoder === undefined ? chunk : Buffer.from(decoder.decode(chunk, { stream: true }))
      continue
    }
    held = Buffer.concat([held, chunk])
    // Two bytes are needed to detect the encoding.
    if (held.length < 2) continue
    isBegun = true
    refuseNoText(held)
    const encoding = encodingOf(held)
    if (encoding !== 'utf-8') decoder = new TextDecoder(encoding)
    if (decoder !== undefined) onWide()
    yield decoder === undefined ? held : Buffer.from(decoder.decode(held, { stream: true }))
  }
  if (!isBegun) yield held
}
