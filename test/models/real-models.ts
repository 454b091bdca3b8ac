import { existsSync } from 'node:fs'
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'
import { findProgram } from '../../node/extras/compute/models/engines/llama.ts'
import { gguf, type Tensor } from '../helpers/compute/model-files.ts'
import { eventually, LONG_WORK, type Stage } from '../helpers/processes.ts'
import { installPackages } from '../interop/npm.ts'

const CACHE = join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'kairos', 'models')

/** The options for a pull from the real hub, which gets the caller's `HF_ENDPOINT` and `HF_TOKEN`. */
export const FROM_HUB = { ...LONG_WORK, env: process.env }

/** The example of sentence-transformers' README, and the similarities that it publishes: 1 and 2, 1 and 3, 2 and 3. */
export const SENTENCES = ['The weather is lovely today.', "It's so sunny outside!", 'He drove to the stadium.']
export const PUBLISHED = [0.666, 0.1046, 0.1411]

export function similarities([a, b, c]: number[][]): number[] {
  const dot = (x: number[], y: number[]): number => x.reduce((sum, value, at) => sum + value * y[at], 0)
  return [dot(a, b), dot(a, c), dot(b, c)]
}

export function llamaServer(): string {
  const program = findProgram('llama-server', undefined)
  if (program !== undefined) return program
  throw new Error(
    'llama-server is not on the PATH; install it with `conda install -c conda-forge llama.cpp` or Homebrew',
  )
}

/** Starts a cell in which `front` has no engine and `back` has llama.cpp's. */
export async function startPair(stage: Stage) {
  await stage.did('back', ['init', '--name', 'back', '--profile', 'test'])
  const back = await stage.runApart('back')
  const ticket = await eventually(
    'back invites',
    async () => (await stage.kairos('back', ['invite', '--role', 'full', '-q'])).stdout.trim() || undefined,
  )
  await stage.did('front', ['join', ticket, '--name', 'front', '--profile', 'test'])
  await stage.runApart('front', [], { env: { KAIROS_MODELS_LLAMA_PATH: stage.path('nothing') } })
  await eventually('front votes', async () =>
    /front.* voter +voter/.test((await stage.kairos('front', ['members', 'ls'])).stdout),
  )
  const { token } = await stage.json('front', ['token', 'create', 'chat', '--allow', 'model.use'])
  return { back, token, url: `${(await readFile(stage.path('front', 'api'), 'utf8')).trim()}/v1` }
}

/** @returns a `node_modules` with the optional packages */
export async function onnxPackages(): Promise<string> {
  return join(
    (await installPackages('onnxruntime-node@1.31.1', '@huggingface/tokenizers@0.3.0')).folder,
    'node_modules',
  )
}

/** Pulls SmolLM2 through a node and converts it to GGUF, once. @returns the file, which is kept for later runs */
export async function smolGguf(stage: Stage, node: string): Promise<string> {
  const file = join(CACHE, 'smollm2-135m-instruct.gguf')
  if (existsSync(file)) return file
  await stage.did(node, ['model', 'pull', 'HuggingFaceTB/SmolLM2-135M-Instruct', '--name', 'source'], FROM_HUB)
  await stage.did(node, ['get', '@source', '-o', stage.path('source')], LONG_WORK)
  await stage.did(node, ['model', 'rm', 'source'])
  await mkdir(dirname(file), { recursive: true })
  await writeFile(`${file}.new`, await convert(stage.path('source')))
  await rename(`${file}.new`, file)
  return file
}

const NAMES = {
  'model.': '',
  'layers.': 'blk.',
  embed_tokens: 'token_embd',
  input_layernorm: 'attn_norm',
  post_attention_layernorm: 'ffn_norm',
  'self_attn.o_proj': 'attn_output',
  'self_attn.': 'attn_',
  'mlp.': 'ffn_',
  _proj: '',
}

/** Converts a llama in bfloat16 safetensors, so that the test needs neither Python nor PyTorch. */
async function convert(folder: string): Promise<Buffer> {
  const read = async (name: string) => JSON.parse(await readFile(join(folder, name), 'utf8'))
  const [config, { model, added_tokens }, settings] = await Promise.all(
    ['config.json', 'tokenizer.json', 'tokenizer_config.json'].map(read),
  )
  const bytes = await readFile(join(folder, 'model.safetensors'))
  const start = 8 + bytes.readUInt32LE()
  const { __metadata__: _, ...entries } = JSON.parse(bytes.toString('utf8', 8, start))
  const headWidth = config.hidden_size / config.num_attention_heads
  const tensors = Object.entries(entries).map(([given, { shape, data_offsets }]): Tensor => {
    const name = Object.entries(NAMES)
      .reduce((text, [from, to]) => text.replace(from, to), given)
      .replace(/^norm/, 'output_norm')
    const data = bytes.subarray(start + data_offsets[0], start + data_offsets[1])
    if (shape.length === 2)
      return {
        name,
        shape: shape.toReversed(),
        type: 30,
        data: /attn_[qk]\./.test(name) ? interleaved(data, shape, headWidth) : data,
      }
    return {
      name,
      shape,
      type: 0,
      data: new Uint8Array(Uint32Array.from({ length: shape[0] }, (_, at) => data.readUInt16LE(2 * at) << 16).buffer),
    }
  })
  const tokens = Object.keys(model.vocab).sort((a, b) => model.vocab[a] - model.vocab[b])
  const special = new Set(added_tokens.map(({ id }) => id))
  const metadata = {
    'general.architecture': 'llama',
    'general.file_type': 32,
    'llama.context_length': config.max_position_embeddings,
    'llama.embedding_length': config.hidden_size,
    'llama.block_count': config.num_hidden_layers,
    'llama.feed_forward_length': config.intermediate_size,
    'llama.attention.head_count': config.num_attention_heads,
    'llama.attention.head_count_kv': config.num_key_value_heads,
    'llama.attention.layer_norm_rms_epsilon': { float: config.rms_norm_eps },
    'llama.rope.freq_base': { float: config.rope_theta },
    'tokenizer.ggml.model': 'gpt2',
    'tokenizer.ggml.pre': 'smollm',
    'tokenizer.ggml.tokens': tokens,
    'tokenizer.ggml.token_type': tokens.map((_, id) => (special.has(id) ? 3 : 1)),
    'tokenizer.ggml.merges': model.merges.map((merge) => [merge].flat().join(' ')),
    'tokenizer.ggml.bos_token_id': config.bos_token_id,
    'tokenizer.ggml.eos_token_id': config.eos_token_id,
    'tokenizer.ggml.add_bos_token': false,
    'tokenizer.chat_template': settings.chat_template,
  }
  return gguf(metadata, tensors)
}

/** llama.cpp rotates neighbouring rows of a head, where transformers rotates its two halves. */
function interleaved(data: Buffer, [rows, columns]: number[], headWidth: number): Buffer {
  const sourceOf = (row: number): number =>
    row - (row % headWidth) + (row % 2) * (headWidth / 2) + ((row % headWidth) >> 1)
  return Buffer.concat(
    Array.from({ length: rows }, (_, row) =>
      data.subarray(2 * columns * sourceOf(row), 2 * columns * (sourceOf(row) + 1)),
    ),
  )
}
