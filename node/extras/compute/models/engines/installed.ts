import { join, resolve } from 'node:path'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import type { ModelsConfig } from '../config.ts'
import { formatOf } from '../formats/paths.ts'
import type { Manifest } from '../manifest.ts'
import { PULL_VOICE, SPEECH_TASK, type Job } from '../schemas.ts'
import type { Model } from '../types.ts'
import type { Engine } from './engine.ts'
import { findProgram, LLAMA_ADVICE, startLlama } from './llama.ts'
import { findOnnx, onnxAdvice, startOnnx } from './onnx.ts'
import { ESPEAK_ADVICE, startPiper } from './piper.ts'

const DEFAULT_ONNX_CONTEXT = 512

/** Finds and starts the engines of this machine. It looks anew each time, so installing one needs no restart. */
export class Installed {
  readonly #root: string
  readonly #config: ModelsConfig

  constructor(root: string, config: ModelsConfig) {
    this.#root = root
    this.#config = config
  }

  llama(program: 'llama-server' | 'llama-quantize'): string | undefined {
    const directory = this.#config.llama_path
    return findProgram(program, directory && resolve(this.#root, directory))
  }

  formats(): string[] {
    const onnx = findOnnx(this.#root)
    const found = { gguf: this.llama('llama-server'), onnx, piper: onnx && findEspeak() }
    return Object.entries(found).flatMap(([format, path]) => (path === undefined ? [] : [format]))
  }

  async start(model: Model, directory: string, signal: AbortSignal): Promise<Engine> {
    const { format, task, context } = model.manifest
    const file = join(directory, weightsOf(model))
    const [program, modules] = [this.llama('llama-server'), findOnnx(this.#root)]
    if (task === SPEECH_TASK) {
      const espeak = findEspeak()
      if (modules === undefined || espeak === undefined) throw this.missing(model)
      return startPiper({ modules, file, espeak }, signal)
    }
    if (format === 'onnx' && modules !== undefined)
      return startOnnx({ modules, directory, file, context: context ?? DEFAULT_ONNX_CONTEXT }, signal)
    if (format !== 'gguf' || program === undefined) throw this.missing(model)
    const tokens = Math.min(context ?? Infinity, this.#config.context)
    return startLlama({ program, file, isEmbedding: task === 'embedding', context: tokens }, signal)
  }

  missing({ name, manifest }: Model, problem = 'this node does not have it'): CodedError {
    const [engine, hint] = this.#needed(engineFormatOf(manifest))
    return new CodedError('E_NO_ENGINE', `${name} needs ${engine}, and ${problem}`, { hint })
  }

  #needed(format: string): [engine: string, advice: string] {
    if (format === 'gguf') return ['llama-server', LLAMA_ADVICE]
    if (format !== 'piper') return ['ONNX Runtime', onnxAdvice(this.#root)]
    const steps = [...(findOnnx(this.#root) ? [] : [onnxAdvice(this.#root)]), ...(findEspeak() ? [] : [ESPEAK_ADVICE])]
    return ['ONNX Runtime with espeak-ng', steps.join(', and ')]
  }
}

const findEspeak = (): string | undefined => findProgram('espeak-ng', undefined)

/** Returns what a member must list among its formats to run this model. */
export function engineFormatOf({ format, task }: Manifest): string {
  return task === SPEECH_TASK ? 'piper' : format
}

/** Returns the file that an engine opens. Of a split model this is the first part. */
export function weightsOf({ name, manifest }: Model): string {
  const paths = Object.keys(manifest.files).filter((path) => formatOf(path) === manifest.format)
  if (paths.length === 0) throw new CodedError('E_MODEL_CORRUPT', `${name} has no ${manifest.format} file`)
  return paths.sort()[0]!
}

/** Refuses what no engine could do with this model. @throws {CodedError} E_MODEL_INPUT */
export function checkRunnable(model: Model, type: Job['type']): void {
  const { name, manifest } = model
  const { format, task, files } = manifest
  const refuse = (problem: string, hint: string): never => {
    throw new CodedError('E_MODEL_INPUT', `${name} ${problem}`, { hint })
  }
  if (type === 'speak') {
    if (task === SPEECH_TASK && format === 'onnx' && files[`${weightsOf(model)}.json`] !== undefined) return
    refuse('is not a Piper voice with its .onnx.json', `pull one, such as with \`${PULL_VOICE}\``)
  }
  if (task === SPEECH_TASK) refuse('is a voice, and can only speak', `use ${kairos('glyph speak')} or /v1/audio/speech`)
  const asGguf =
    `pull a GGUF version, or convert it: ${kairos(`get @${name} -o ${name}`)}, then llama.cpp's ` +
    `\`python convert_hf_to_gguf.py ${name} --outfile ${name}.gguf\`, then ${kairos(`model add ${name}.gguf --name ${name}`)}`
  if (task !== null && task !== 'chat' && task !== 'embedding')
    refuse(
      `is a model for ${task}`,
      `engines run chat models, embedding models and voices; --task of ${kairos('model pull')} overrides it`,
    )
  if (format !== 'gguf' && format !== 'onnx')
    refuse(
      `is stored as ${format}, which no engine runs`,
      type === 'chat' ? asGguf : 'pull an ONNX or GGUF version of it',
    )
  if (type === 'chat' && task === 'embedding')
    refuse('is an embedding model and cannot chat', `use ${kairos('model embed')}`)
  if (type === 'chat' && format === 'onnx')
    refuse('is stored as ONNX, which is run only for embeddings', 'pull a GGUF version')
  if (type === 'embed' && task !== 'embedding')
    refuse('is not an embedding model', 'to use it as one, add it under another name with --task embedding')
  if (format === 'onnx' && files['tokenizer.json'] === undefined)
    refuse('has no tokenizer.json', 'add the folder that holds both the ONNX file and its tokenizer')
}
