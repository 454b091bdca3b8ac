import { fork } from 'node:child_process'
import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { extname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { shellWord } from '../../../base/cli/text.ts'
import { embedEach, engineEnvironment, tooLong, watchProcess, type Embedding, type Engine } from './engine.ts'

const PACKAGES = { 'onnxruntime-node': '1.30.0', '@huggingface/tokenizers': '0.2.0' }
/** No text of ordinary tokens is this long. It is refused before the tokenizer spends seconds on it. */
const MAX_CHARS_PER_TOKEN = 100

export interface OnnxInit {
  /** The `node_modules` that hold the two packages. */
  modules: string
  directory: string
  file: string
  context: number
}

export type OnnxAnswer = Embedding | { tooMany: number } | { failure: string } | 'ready'

/** Looks in the node's directory, and then beside Kairos itself. @returns the `node_modules` that has both packages */
export function findOnnx(root: string): string | undefined {
  const places = [
    join(root, 'engines/node_modules'),
    ...(createRequire(import.meta.url).resolve.paths('onnxruntime-node') ?? []),
  ]
  return places.find((place) => Object.keys(PACKAGES).every((name) => existsSync(join(place, name, 'package.json'))))
}

export function onnxAdvice(root: string): string {
  const packages = Object.entries(PACKAGES).map(([name, version]) => `${name}@${version}`)
  return `run \`npm install --prefix ${shellWord(join(root, 'engines'))} --ignore-scripts ${packages.join(' ')}\``
}

/** Starts ONNX Runtime in a process of its own, so that a crash of its native code leaves the node running. */
export async function startOnnx(init: OnnxInit, signal: AbortSignal): Promise<Engine> {
  const script = fileURLToPath(new URL(`onnx-main${extname(import.meta.url)}`, import.meta.url))
  const child = fork(script, [JSON.stringify(init)], {
    env: engineEnvironment(),
    execArgv: ['--no-warnings'],
    serialization: 'advanced',
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
  })
  // The process answers in the order of the questions.
  const waiting: PromiseWithResolvers<OnnxAnswer>[] = []
  let failure: CodedError | undefined
  const ended = watchProcess(child, 'ONNX Runtime').then((error) => {
    failure = error
    for (const { reject } of waiting.splice(0)) reject(error)
    return error
  })
  child.on('message', (answer: OnnxAnswer) => waiting.shift()?.resolve(answer))
  const next = async (text?: string): Promise<Embedding> => {
    if (failure !== undefined) throw failure
    waiting.push(Promise.withResolvers())
    if (text !== undefined) child.send(text, () => undefined)
    const answer = await waiting.at(-1)!.promise
    if (answer === 'ready') return { vector: [], tokens: 0 }
    if ('failure' in answer) throw new CodedError('E_ENGINE', `ONNX Runtime failed: ${answer.failure.slice(0, 300)}`)
    if ('tooMany' in answer) throw tooLong(`the text has ${answer.tooMany} tokens, and the model takes ${init.context}`)
    return answer
  }
  const kill = (): void => void child.kill('SIGKILL')
  const stop = async (): Promise<void> => {
    kill()
    await ended
  }
  signal.addEventListener('abort', kill)
  void ended.then(() => signal.removeEventListener('abort', kill))
  await next().catch(async (error: unknown) => {
    await stop()
    throw error
  })
  return {
    pid: child.pid,
    ended,
    stop,
    async *run(job, cancelled) {
      if (job.type !== 'embed') throw new CodedError('E_MODEL_INPUT', 'ONNX models can only compute embeddings')
      yield await embedEach(job.texts, async (text) => {
        cancelled.throwIfAborted()
        if (text.length <= MAX_CHARS_PER_TOKEN * init.context) return next(text)
        throw tooLong(`the text has ${text.length} characters, and the model takes ${init.context} tokens`)
      })
    },
  }
}
