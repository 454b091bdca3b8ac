import { join, resolve } from 'node:path'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { ModelsConfig } from '../config.ts'
import { formatOf } from '../formats/paths.ts'
import type { Job } from '../schemas.ts'
import type { Model } from '../types.ts'
import type { Engine } from './engine.ts'
import { findLlama, LLAMA_ADVICE, startLlama } from './llama.ts'
import { findOnnx, onnxAdvice, startOnnx } from './onnx.ts'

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
    return findLlama(program, directory && resolve(this.#root, directory))
  }

  formats(): string[] {
    return [...(this.llama('llama-server') ? ['gguf'] : []), ...(findOnnx(this.#root) ? ['onnx'] : [])]
  }

  async start(model: Model, directory: string, signal: AbortSignal): Promise<Engine> {
    const { format, task, context } = model.manifest
    const file = join(directory, weightsOf(model))
    const [program, modules] = [this.llama('llama-server'), findOnnx(this.#root)]
    if (format === 'onnx' && modules !== undefined)
      return startOnnx({ modules, directory, file, context: context ?? DEFAULT_ONNX_CONTEXT }, signal)
    if (format !== 'gguf' || program === undefined) throw this.missing(model)
    const tokens = Math.min(context ?? Infinity, this.#config.context)
    return startLlama({ program, file, isEmbedding: task === 'embedding', context: tokens }, signal)
  }

  missing({ name, manifest: { format } }: Model, problem = 'this node does not have it'): CodedError {
    const [engine, hint] = format === 'gguf' ? ['llama-server', LLAMA_ADVICE] : ['ONNX Runtime', onnxAdvice(this.#root)]
    return new CodedError('E_NO_ENGINE', `${name} needs ${engine}, and ${problem}`, { hint })
  }
}

/** Returns the file that an engine opens. Of a split model this is the first part. */
export function weightsOf({ name, manifest }: Model): string {
  const paths = Object.keys(manifest.files).filter((path) => formatOf(path) === manifest.format)
  if (paths.length === 0) throw new CodedError('E_MODEL_CORRUPT', `${name} has no ${manifest.format} file`)
  return paths.sort()[0]!
}

/** Refuses what no engine could do with this model. @throws {CodedError} E_MODEL_INPUT */
export function checkRunnable({ name, manifest: { format, task, files } }: Model, type: Job['type']): void {
  const refuse = (problem: string, hint: string): never => {
    throw new CodedError('E_MODEL_INPUT', `${name} ${problem}`, { hint })
  }
  const asGguf =
    `pull a GGUF version, or convert it: \`kairos get @${name} -o ${name}\`, then llama.cpp's ` +
    `\`python convert_hf_to_gguf.py ${name} --outfile ${name}.gguf\`, then \`kairos model add ${name}.gguf --name ${name}\``
  if (task !== null && task !== 'chat' && task !== 'embedding')
    refuse(
      `is a model for ${task}`,
      'engines run chat and embedding models; --task of `kairos model pull` overrides it',
    )
  if (format !== 'gguf' && format !== 'onnx')
    refuse(
      `is stored as ${format}, which no engine runs`,
      type === 'chat' ? asGguf : 'pull an ONNX or GGUF version of it',
    )
  if (type === 'chat' && task === 'embedding')
    refuse('is an embedding model and cannot chat', 'use `kairos model embed`')
  if (type === 'chat' && format === 'onnx')
    refuse('is stored as ONNX, which is run only for embeddings', 'pull a GGUF version')
  if (type === 'embed' && task !== 'embedding')
    refuse('is not an embedding model', 'to use it as one, add it under another name with --task embedding')
  if (format === 'onnx' && files['tokenizer.json'] === undefined)
    refuse('has no tokenizer.json', 'add the folder that holds both the ONNX file and its tokenizer')
}
