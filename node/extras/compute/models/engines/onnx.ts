import { fork } from 'node:child_process'
import { existsSync } from 'node:fs'
import { extname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { shellWord } from '../../../../base/cli/text.ts'
import { enginePlaces } from '../../../../base/host/optional-packages.ts'
import { embedEach, tooLong, type Embedding, type Engine } from './engine.ts'
import { forkOptions, whenLoaded } from './onnx-process.ts'

const PACKAGES = { 'onnxruntime-node': '1.31.1', '@huggingface/tokenizers': '0.3.0' }
/** No text of ordinary tokens is this long. It is refused before the tokenizer spends seconds on it. */
const MAX_CHARS_PER_TOKEN = 100

export interface OnnxInit {
  /** The `node_modules` that hold the two packages. */
  modules: string
  directory: string
  file: string
  context: number
}

export type OnnxAnswer = Embedding | { tooMany: number }

/** Looks in the node's directory, and then beside Kairos itself. @returns the `node_modules` that has both packages */
export function findOnnx(root: string): string | undefined {
  const places = enginePlaces(root, 'onnxruntime-node')
  return places.find((place) => Object.keys(PACKAGES).every((name) => existsSync(join(place, name, 'package.json'))))
}

export function onnxAdvice(root: string): string {
  const packages = Object.entries(PACKAGES).map(([name, version]) => `${name}@${version}`)
  return `run \`npm install --prefix ${shellWord(join(root, 'engines'))} --ignore-scripts ${packages.join(' ')}\``
}

/** Starts an embedding model. */
export async function startOnnx(init: OnnxInit, signal: AbortSignal): Promise<Engine> {
  const script = fileURLToPath(new URL(`onnx-main${extname(import.meta.url)}`, import.meta.url))
  const child = fork(script, [JSON.stringify(init)], forkOptions())
  const { ask, ...process } = await whenLoaded<string, OnnxAnswer>(child, signal)
  return {
    ...process,
    async *run(job, cancelled) {
      if (job.type !== 'embed') throw new CodedError('E_MODEL_INPUT', 'this ONNX model can only compute embeddings')
      yield await embedEach(job.texts, async (text) => {
        cancelled.throwIfAborted()
        if (text.length > MAX_CHARS_PER_TOKEN * init.context)
          throw tooLong(`the text has ${text.length} characters, but the model accepts at most ${init.context} tokens`)
        const answer = await ask(text)
        if ('vector' in answer) return answer
        throw tooLong(`the text has ${answer.tooMany} tokens, but the model accepts at most ${init.context}`)
      })
    },
  }
}
