import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { ByteReader } from './byte-reader.ts'
import { beginsLikeWav, makeRawHeader, readWavHeader, type WavHeader } from './header.ts'

const MAX_BLOCK_FRAMES = 4096

/** A WAV file or stream, which is read once from its beginning to its end. */
export class Wav {
  readonly name: string
  readonly header: WavHeader
  /** Says that samples are missing. It is known once the others have been read. */
  damage: string | undefined
  /** A stream of unknown length has ended because it was as long as its header allows. */
  isAtSizeLimit = false
  readonly #input: ByteReader

  private constructor(input: ByteReader, name: string, header: WavHeader) {
    this.#input = input
    this.name = name
    this.header = header
  }

  /**
   * @param rawRateHz - an input without a header is one channel of S16_LE at this rate
   * @returns undefined for another format, of which nothing is taken
   * @throws {CodedError} E_INPUT_SYNTAX
   */
  static async open(input: ByteReader, file: string, rawRateHz?: number): Promise<Wav | undefined> {
    const name = file === '-' ? 'the input' : file
    if (await beginsLikeWav(input)) return new Wav(input, name, await readWavHeader(input, name))
    return rawRateHz === undefined ? undefined : new Wav(input, name, makeRawHeader(rawRateHz))
  }

  /** Returns the index of a channel that is named by its number, or as `left` or `right`. */
  findChannel(wanted: string): number {
    const { channels } = this.header
    const word = wanted.trim().toLowerCase()
    const index = /^\d+$/.test(word) ? Number(word) - 1 : ['left', 'right'].indexOf(word)
    if (index >= 0 && index < channels) return index
    throw new CodedError('E_INPUT_COLUMN', `${this.name} has no channel ${wanted}`, {
      hint: channels === 1 ? 'it has only channel 1' : `give left, right, or a number from 1 to ${channels}`,
    })
  }

  /** Yields the samples of these channels as they arrive. A float that is not finite becomes NaN. */
  async *read(chosen: readonly number[]): AsyncGenerator<Float64Array[]> {
    const { channels, sampleBytes, decode } = this.header
    const frameBytes = channels * sampleBytes
    for await (const bytes of this.#readFiles(frameBytes)) {
      yield chosen.map((channel) => {
        const samples = new Float64Array(bytes.length / frameBytes)
        for (let k = 0; k < samples.length; k++) {
          const sample = decode(bytes, k * frameBytes + channel * sampleBytes)
          samples[k] = Number.isFinite(sample) ? sample : NaN
        }
        return samples
      })
    }
  }

  /** A stream may go on beyond its placeholder, with further samples or with a new file. */
  async *#readFiles(frameBytes: number): AsyncGenerator<Buffer> {
    const input = this.#input
    for (let { header } = this; ; header = await readWavHeader(input, this.name)) {
      if (header.text !== this.header.text || header.sampleBytes !== this.header.sampleBytes)
        return void (this.damage = `${this.name} goes on in another format, which was not read: ${header.text}`)
      const declared = Math.floor(header.dataBytes / frameBytes)
      const found = yield* this.#readFrames(declared, frameBytes)
      if (header.isOpenEnded) {
        const next = (await input.peek(frameBytes + 12)).subarray(0, frameBytes + 12)
        this.isAtSizeLimit = found > 0 && found === declared && next.length <= frameBytes
        const at = next.toString('latin1').search(/RIFF.{4}WAVE/s)
        if (at < 0) return void (yield* this.#readFrames(Infinity, frameBytes))
        await input.take(at)
        continue
      }
      if (found < declared)
        return void (this.damage = `${this.name} is cut off: it holds ${found} of ${declared} samples`)
      await input.skipTo(header.end)
      if (await beginsLikeWav(input)) continue
      // Tags and padding may follow a file.
      if (/^(?!\0?(?:ID3|id3 |TAG|LIST)|\0{12}).{12}/s.test((await input.peek(12)).toString('latin1', 0, 12)))
        this.damage = `${this.name} goes on after the ${declared} samples that its header declares, and the rest was not read`
      return
    }
  }

  /** @returns how many frames there were */
  async *#readFrames(most: number, frameBytes: number): AsyncGenerator<Buffer, number> {
    let found = 0
    while (found < most) {
      const arrived = Math.floor((await this.#input.peek(frameBytes)).length / frameBytes)
      const frames = Math.min(arrived, most - found, MAX_BLOCK_FRAMES)
      if (frames === 0) break
      found += frames
      yield this.#input.take(frames * frameBytes)
    }
    return found
  }
}
