import { bytesOf, loadClips, speech, voiceFor, type Clips } from './clips.ts'
import type { Cue, Speaker } from './cues.ts'

/** A sample below this level counts as silence. */
const AUDIBLE = 0.02
const SENTENCE_PAUSE_S = 0.4

/** Plays what a voice of the cell has rendered. The audio clock keeps a cue on time even while the page is busy. */
export class ClipSpeaker implements Speaker {
  readonly #context: AudioContext
  readonly #clips: Clips
  readonly #cues: AudioBuffer[]
  readonly #sources = new Set<AudioBufferSourceNode>()
  #hushes = 0

  private constructor(context: AudioContext, clips: Clips, cues: AudioBuffer[]) {
    this.#context = context
    this.#clips = clips
    this.#cues = cues
  }

  /** @throws {ApiError} with the command that installs what is missing */
  static async open(): Promise<ClipSpeaker> {
    // Some browsers allow sound only for a context that is made soon after the click.
    const context = new AudioContext()
    try {
      const clips = await loadClips()
      const cues = await Promise.all(clips.cues.map((cue) => context.decodeAudioData(bytesOf(cue))))
      return new ClipSpeaker(context, clips, cues)
    } catch (error) {
      void context.close()
      throw error
    }
  }

  schedule({ part, atMs, untilMs }: Cue): void {
    const context = this.#context
    // A context that is interrupted, as by a phone call, would play its backlog late.
    if (context.state !== 'running') return void context.resume()
    // The time stamp pairs the two clocks at the loudspeaker, so it includes the delay of the output.
    const { contextTime = 0, performanceTime = 0 } = context.getOutputTimestamp()
    const [audioS, pageMs] =
      performanceTime > 0 ? [contextTime, performanceTime] : [context.currentTime, performance.now()]
    const buffer = this.#cues[part]!
    const onset = buffer.getChannelData(0).findIndex((sample) => Math.abs(sample) >= AUDIBLE)
    const when = Math.max(0, audioS + (atMs - pageMs) / 1000)
    this.#sourceOf(buffer).start(when, Math.max(0, onset) / buffer.sampleRate, (untilMs - atMs) / 1000)
  }

  async read(sentence: string, language = this.#clips.language): Promise<void> {
    const hushes = this.#hushes
    const { name } = language === this.#clips.language ? this.#clips : await voiceFor(language)
    const buffer = await this.#context.decodeAudioData(await speech(name, sentence))
    if (hushes !== this.#hushes) return
    const source = this.#sourceOf(buffer)
    source.start(this.#context.currentTime + SENTENCE_PAUSE_S)
    await new Promise((resolve) => source.addEventListener('ended', resolve))
  }

  #sourceOf(buffer: AudioBuffer): AudioBufferSourceNode {
    const source = new AudioBufferSourceNode(this.#context, { buffer })
    source.connect(this.#context.destination)
    source.addEventListener('ended', () => this.#sources.delete(source))
    this.#sources.add(source)
    return source
  }

  hush(): void {
    this.#hushes += 1
    for (const source of this.#sources) source.stop()
  }

  close(): void {
    this.hush()
    void this.#context.close()
  }
}
