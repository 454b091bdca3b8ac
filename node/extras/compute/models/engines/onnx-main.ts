// The process that runs one ONNX embedding model. It answers each text with its vector, and ends with the node.
import { existsSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type { Failure } from './onnx-process.ts'
import type { OnnxAnswer, OnnxInit } from './onnx.ts'

interface Tensor {
  data: Float32Array
  dims: number[]
}
interface Session {
  inputNames: string[]
  outputNames: string[]
  run(feeds: Record<string, unknown>): Promise<Record<string, Tensor>>
}
interface Runtime {
  InferenceSession: { create(file: string): Promise<Session> }
  Tensor: new (type: 'int64', data: BigInt64Array, dims: number[]) => unknown
}
interface Tokenizers {
  Tokenizer: new (tokenizer: object, config: object) => { encode(text: string): { ids: number[] } }
}

const { modules, directory, file, context } = JSON.parse(process.argv[2]!) as OnnxInit
const answer = (message: OnnxAnswer | Failure | 'ready'): void => void process.send!(message)
const failed = (error: unknown): void => answer({ failure: error instanceof Error ? error.message : String(error) })

function settings(name: string): Record<string, unknown> {
  const path = join(directory, name)
  return existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as Record<string, unknown>) : {}
}

/** Pools the vectors of the tokens as sentence-transformers does, and scales the result to length one. */
function pool({ data, dims }: Tensor, pooling: Record<string, unknown>): Float32Array {
  const width = dims.at(-1)!
  const rows = data.length / width
  const from = pooling['pooling_mode_lasttoken'] === true ? rows - 1 : 0
  const to = pooling['pooling_mode_cls_token'] === true ? 1 : rows
  const sum = new Float64Array(width)
  for (let row = from; row < to; row++) for (let i = 0; i < width; i++) sum[i]! += data[row * width + i]!
  const length = Math.hypot(...sum) || 1
  return Float32Array.from(sum, (value) => value / length)
}

async function serve(): Promise<void> {
  const load = createRequire(join(modules, '../'))
  const runtime = load('onnxruntime-node') as Runtime
  const { Tokenizer } = load('@huggingface/tokenizers') as Tokenizers
  // Many tokenizer files ask for the text to be cut or padded to a fixed length.
  const uncut = { ...settings('tokenizer.json'), truncation: null, padding: null }
  const tokenizer = new Tokenizer(uncut, settings('tokenizer_config.json'))
  const pooling = settings('1_Pooling/config.json')
  const session = await runtime.InferenceSession.create(file)
  const output = ['sentence_embedding', 'last_hidden_state', 'token_embeddings'].find((name) =>
    session.outputNames.includes(name),
  )
  if (output === undefined) throw new Error(`the model computes ${session.outputNames.join(', ')} and no embedding`)
  const embed = async (text: string): Promise<OnnxAnswer> => {
    const { ids } = tokenizer.encode(text)
    if (ids.length > context) return { tooMany: ids.length }
    const valueOf = (name: string, at: number): number =>
      ({ input_ids: ids[at], attention_mask: 1, position_ids: at })[name] ?? 0
    const tensorOf = (name: string) =>
      new runtime.Tensor(
        'int64',
        BigInt64Array.from(ids, (_, at) => BigInt(valueOf(name, at))),
        [1, ids.length],
      )
    const outputs = await session.run(Object.fromEntries(session.inputNames.map((name) => [name, tensorOf(name)])))
    return { vector: pool(outputs[output]!, pooling), tokens: ids.length }
  }
  let queue = Promise.resolve()
  process.on('message', (text: string) => void (queue = queue.then(() => embed(text).then(answer, failed))))
  answer('ready')
}

process.on('disconnect', () => process.exit())
await serve().catch(failed)
