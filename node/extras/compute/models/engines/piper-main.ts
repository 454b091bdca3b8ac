// The process that runs one Piper voice. It answers each sentence with its samples, and ends with the node.
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type { Failure } from './onnx-process.ts'
import { idsOf, phonemesOf } from './phonemes.ts'
import type { PiperAnswer, PiperInit, PiperQuestion } from './piper.ts'
import { readVoice } from './voice.ts'

interface Session {
  inputNames: string[]
  outputNames: string[]
  run(feeds: Record<string, unknown>): Promise<Record<string, { data: Float32Array }>>
}
interface Runtime {
  InferenceSession: { create(file: string): Promise<Session> }
  Tensor: new (type: 'int64' | 'float32', data: BigInt64Array | Float32Array, dims: number[]) => unknown
}

/** The model's memory grows with the square of its input, and a row of digits has very many phonemes. */
const MAX_PHONEMES = 400

const { modules, file, espeak } = JSON.parse(process.argv[2]!) as PiperInit
const answer = (message: PiperAnswer | Failure | 'ready'): void => void process.send!(message)
const failed = (error: unknown): void => answer({ failure: error instanceof Error ? error.message : String(error) })

async function serve(): Promise<void> {
  const { InferenceSession, Tensor } = createRequire(join(modules, '../'))('onnxruntime-node') as Runtime
  const voice = await readVoice(file)
  const session = await InferenceSession.create(file)
  const integers = (values: number[], dims: number[]) => new Tensor('int64', BigInt64Array.from(values, BigInt), dims)
  const speak = async ({ text, speaker, speed }: PiperQuestion): Promise<PiperAnswer> => {
    const phonemes = phonemesOf(text, voice, espeak)
    const { noise_scale, length_scale, noise_w } = voice.inference
    const parts: Float32Array[] = []
    for (let at = 0; at < phonemes.length; at += MAX_PHONEMES) {
      const ids = idsOf(phonemes.slice(at, at + MAX_PHONEMES), voice)
      const outputs = await session.run({
        input: integers(ids, [1, ids.length]),
        input_lengths: integers([ids.length], [1]),
        scales: new Tensor('float32', Float32Array.of(noise_scale, length_scale / speed, noise_w), [3]),
        ...(session.inputNames.includes('sid') && { sid: integers([speaker], [1]) }),
      })
      parts.push(outputs[session.outputNames[0]!]!.data)
    }
    return { parts }
  }
  let queue = Promise.resolve()
  process.on('message', (one: PiperQuestion) => void (queue = queue.then(() => speak(one).then(answer, failed))))
  answer('ready')
}

process.on('disconnect', () => process.exit())
await serve().catch(failed)
