import { fork } from 'node:child_process'
import { extname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { sentencesOf } from '../../../../records/glyphs/index.ts'
import { pcmOf, silence } from '../audio.ts'
import type { Engine } from './engine.ts'
import { forkOptions, whenLoaded } from './onnx-process.ts'
import { readVoice, type Voice } from './voice.ts'

const SENTENCE_PAUSE_S = 0.35
/** The longest text at the usual speed takes about five minutes. */
const MAX_SPEECH_S = 1200

export const ESPEAK_ADVICE = 'run `sudo apt-get install espeak-ng` or `brew install espeak-ng`'

export interface PiperInit {
  /** The `node_modules` that hold ONNX Runtime. */
  modules: string
  file: string
  /** The user's own espeak-ng. It is under the GPL, so Kairos neither contains nor links it. */
  espeak: string
}

export interface PiperQuestion {
  text: string
  speaker: number
  speed: number
}

export interface PiperAnswer {
  parts: Float32Array[]
}

/** Starts a Piper voice. A job is answered with one message for each sentence. */
export async function startPiper(init: PiperInit, signal: AbortSignal): Promise<Engine> {
  const voice = await readVoice(init.file)
  signal.throwIfAborted()
  const script = fileURLToPath(new URL(`piper-main${extname(import.meta.url)}`, import.meta.url))
  const child = fork(script, [JSON.stringify(init)], forkOptions())
  const { ask, ...process } = await whenLoaded<PiperQuestion, PiperAnswer>(child, signal)
  const rate = voice.audio.sample_rate
  return {
    ...process,
    async *run(job, cancelled) {
      if (job.type !== 'speak') throw new CodedError('E_MODEL_INPUT', 'a voice can only speak')
      const [speaker, { speed }] = [speakerOf(voice, job.speaker), job]
      let seconds = 0
      for (const text of sentencesOf(job.text)) {
        cancelled.throwIfAborted()
        const { parts } = await ask({ text, speaker, speed })
        if (parts.length === 0) continue
        const pcm = Buffer.concat([silence(seconds > 0 ? SENTENCE_PAUSE_S / speed : 0, rate), ...parts.map(pcmOf)])
        if ((seconds += pcm.length / 2 / rate) > MAX_SPEECH_S)
          throw new CodedError('E_MODEL_CONTEXT', `the text takes more than ${MAX_SPEECH_S / 60} minutes to speak`, {
            hint: 'split it',
          })
        yield { rate, pcm: pcm.toString('base64') }
      }
      if (seconds === 0) throw new CodedError('E_MODEL_INPUT', 'the text has no words that this voice can speak')
    },
  }
}

/** OpenAI's clients always name a speaker, so a voice that has only one accepts any name. */
function speakerOf({ speaker_id_map: speakers }: Voice, name: string | undefined): number {
  const names = Object.keys(speakers)
  if (name === undefined || names.length < 2) return 0
  if (names.includes(name)) return speakers[name]!
  throw new CodedError('E_MODEL_INPUT', `the voice has no speaker called ${name}`, {
    hint: `give one of its ${names.length} speakers, such as ${names.slice(0, 10).join(', ').slice(0, 200)}`,
  })
}
