import { locale } from '../../words.ts'
import { cueWords, languageOf } from './breath.ts'
import type { Cue, Speaker } from './cues.ts'

const LIST_MS = 500
const TRIAL_MS = 3000
/** The most time by which speech is requested early. */
const MAX_LEAD_MS = 500
/** A cue that is later than this would mislead. */
const MAX_LATE_MS = 1000

/** Speaks with a voice of the browser. Only local voices are used, because the others send the text to a company. */
export class LocalSpeaker implements Speaker {
  readonly #voice: SpeechSynthesisVoice
  readonly #timers = new Set<number>()
  readonly #onFailure: () => void
  /** How long the browser has lately taken to begin speaking. */
  #leadMs = 0

  private constructor(voice: SpeechSynthesisVoice, onFailure: () => void) {
    this.#voice = voice
    this.#onFailure = onFailure
  }

  /** @returns undefined if the browser has no local voice that works */
  static async open(onFailure: () => void): Promise<LocalSpeaker | undefined> {
    if (!('speechSynthesis' in window)) return undefined
    if (speechSynthesis.getVoices().length === 0)
      await new Promise((resolve) => {
        speechSynthesis.addEventListener('voiceschanged', resolve, { once: true })
        setTimeout(resolve, LIST_MS)
      })
    const voice = voiceFor(locale) ?? voiceFor('en')
    if (voice === undefined) return undefined
    const speaker = new LocalSpeaker(voice, onFailure)
    return (await speaker.#works()) ? speaker : undefined
  }

  /** A silent trial also warms the engine up, whose first utterance is slow. */
  #works(): Promise<boolean> {
    const trial = utteranceOf(cueWords(this.#voice.lang)[0]!, this.#voice)
    trial.volume = 0
    return new Promise<boolean>((resolve) => {
      trial.addEventListener('start', () => resolve(true))
      trial.addEventListener('error', () => resolve(false))
      setTimeout(() => resolve(false), TRIAL_MS)
      speechSynthesis.speak(trial)
    }).finally(() => speechSynthesis.cancel())
  }

  schedule({ part, atMs }: Cue): void {
    const speak = (): void => {
      this.#timers.delete(timer)
      const askedMs = performance.now()
      if (askedMs - atMs > MAX_LATE_MS) return
      const utterance = utteranceOf(cueWords(this.#voice.lang)[part]!, this.#voice)
      utterance.addEventListener('start', () => {
        this.#leadMs += (Math.min(MAX_LEAD_MS, performance.now() - askedMs) - this.#leadMs) / 2
      })
      // An utterance would otherwise wait for the one before it.
      if (speechSynthesis.speaking) speechSynthesis.cancel()
      void this.#say(utterance)
    }
    const timer = window.setTimeout(speak, atMs - this.#leadMs - performance.now())
    this.#timers.add(timer)
  }

  read(sentence: string, language = this.#voice.lang): Promise<void> {
    return this.#say(utteranceOf(sentence, voiceFor(language) ?? this.#voice))
  }

  #say(utterance: SpeechSynthesisUtterance): Promise<void> {
    return new Promise((resolve) => {
      utterance.addEventListener('end', () => resolve())
      utterance.addEventListener('error', ({ error }) => {
        if (error !== 'canceled' && error !== 'interrupted') this.#onFailure()
        resolve()
      })
      speechSynthesis.speak(utterance)
    })
  }

  hush(): void {
    this.#timers.forEach((timer) => clearTimeout(timer))
    this.#timers.clear()
    speechSynthesis.cancel()
  }

  close(): void {
    this.hush()
  }
}

function voiceFor(language: string): SpeechSynthesisVoice | undefined {
  const voices = speechSynthesis
    .getVoices()
    .filter(({ localService, lang }) => localService && languageOf(lang) === languageOf(language))
  return voices.find((voice) => voice.default) ?? voices[0]
}

function utteranceOf(text: string, voice: SpeechSynthesisVoice): SpeechSynthesisUtterance {
  return Object.assign(new SpeechSynthesisUtterance(text), { voice, lang: voice.lang })
}
