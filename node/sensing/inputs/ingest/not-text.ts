import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'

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
      hint: `only ${kairos('coherence analyze')} and ${kairos('signal feed')} read WAV`,
    })
  // oxlint-disable-next-line no-control-regex
  if (/^(?:[^\0]\0){4}|^(?:\0[^\0]){4}/.test(bytes.toString('latin1', 0, 8)))
    throw new CodedError('E_INPUT_SYNTAX', 'the recording is UTF-16 without a byte order mark', {
      hint: 'save it as UTF-8',
    })
  for (const [beginning, what, hint] of NO_TEXT) {
    if (bytes.toString('latin1', 0, beginning.length) !== beginning) continue
    throw new CodedError('E_INPUT_SYNTAX', `the recording is not text, but ${what}`, { hint })
  }
}
