export const WAV_TYPE = 'audio/wav'
export const PCM_TYPE = 'audio/pcm'
/** Raw samples have no header, so OpenAI's API fixes their rate. */
export const PCM_RATE = 24_000
const HEADER_BYTES = 44

/** One channel of signed 16-bit samples, little-endian. */
export interface Sound {
  rate: number
  pcm: Buffer
}

export function silence(seconds: number, rate: number): Buffer {
  return Buffer.alloc(2 * Math.round(seconds * rate))
}

/** Scales the loudest sample to nearly the full range, because a voice's level differs between sentences. */
export function pcmOf(samples: Float32Array): Buffer {
  const peak = samples.reduce((most, sample) => Math.max(most, Math.abs(sample) || 0), 0.01)
  const pcm = Buffer.alloc(2 * samples.length)
  samples.forEach((sample, at) => pcm.writeInt16LE(Math.round((sample / peak) * 30_000) || 0, 2 * at))
  return pcm
}

export function wavOf({ rate, pcm }: Sound): Buffer {
  const header = Buffer.alloc(HEADER_BYTES)
  header.write('RIFF')
  header.writeUInt32LE(HEADER_BYTES - 8 + pcm.length, 4)
  header.write('WAVEfmt ', 8)
  header.writeUInt32LE(16, 16)
  // The encoding is PCM, and there is one channel.
  header.writeUInt16LE(1, 20)
  header.writeUInt16LE(1, 22)
  header.writeUInt32LE(rate, 24)
  header.writeUInt32LE(2 * rate, 28)
  header.writeUInt16LE(2, 32)
  header.writeUInt16LE(16, 34)
  header.write('data', 36)
  header.writeUInt32LE(pcm.length, 40)
  return Buffer.concat([header, pcm])
}

/** Reads what `wavOf` has written. */
export function soundIn(wav: Buffer): Sound {
  return { rate: wav.readUInt32LE(24), pcm: wav.subarray(HEADER_BYTES) }
}

/** Interpolates linearly, which is good enough for speech at similar rates. */
export function resampled({ rate, pcm }: Sound, to: number): Buffer {
  const last = pcm.length / 2 - 1
  const result = silence(pcm.length / 2 / rate, to)
  for (let at = 0; at < result.length / 2; at++) {
    const place = Math.min(last, (at * rate) / to)
    const [before, after] = [pcm.readInt16LE(2 * Math.floor(place)), pcm.readInt16LE(2 * Math.ceil(place))]
    result.writeInt16LE(Math.round(before + (place % 1) * (after - before)), 2 * at)
  }
  return result
}
