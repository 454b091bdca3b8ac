import { cycleOf, momentOf, type Breath } from './breath.ts'

/** The duration of fading in and out, in seconds. */
const SOFT_S = 1.5
/** A fraction of the device's full volume, because a steady tone tires the ears. */
const LOUDEST = 0.25
/** The level of the tone while the lungs are empty, so that one can follow with closed eyes. */
const QUIETEST = 0.25
/** A quiet octave and fifth above it: the speaker of a phone hardly has tones under 200 Hz. */
const OVERTONES = [0, 1, 0.25, 0.1]
const POINTS = 1024

/** A glyph may name a frequency that people cannot hear. */
export const isAudible = (frequency: number): boolean => frequency >= 20 && frequency <= 16_000

/** The tone of a glyph; it swells and sinks with the breath. */
export class Tone {
  readonly #context = new AudioContext()
  readonly #volume = new GainNode(this.#context, { gain: 0 })

  /** @param seconds - since the first breath began; undefined where nobody breathes with it */
  constructor(frequency: number, volume: number, breath: Breath, seconds: number | undefined) {
    const context = this.#context
    const periodicWave = new PeriodicWave(context, { imag: OVERTONES })
    const oscillator = new OscillatorNode(context, { frequency, periodicWave })
    const swell = new GainNode(context, { gain: seconds === undefined ? 1 : 0 })
    oscillator.connect(swell).connect(this.#volume).connect(context.destination)
    if (seconds !== undefined) this.#follow(swell.gain, breath, seconds)
    oscillator.start()
    this.setVolume(volume)
  }

  /** Loops one breath as an audio buffer, which keeps exact time even while the page is busy. */
  #follow(gain: AudioParam, breath: Breath, seconds: number): void {
    const context = this.#context
    const cycle = cycleOf(breath)
    const buffer = new AudioBuffer({ length: POINTS, sampleRate: context.sampleRate })
    const points = buffer.getChannelData(0)
    for (const k of points.keys()) points[k] = QUIETEST + (1 - QUIETEST) * momentOf(breath, (k * cycle) / POINTS).fill
    const playbackRate = POINTS / context.sampleRate / cycle
    const source = new AudioBufferSourceNode(context, { buffer, loop: true, playbackRate })
    source.connect(gain)
    source.start(0, ((seconds % cycle) / cycle) * buffer.duration)
  }

  /** @param volume - 0 to 1 */
  setVolume(volume: number): void {
    // Loudness is felt by its square, roughly.
    this.#volume.gain.setTargetAtTime(LOUDEST * volume ** 2, this.#context.currentTime, SOFT_S / 4)
  }

  async end(): Promise<void> {
    this.setVolume(0)
    await new Promise((resolve) => setTimeout(resolve, SOFT_S * 1000))
    await this.#context.close()
  }
}
