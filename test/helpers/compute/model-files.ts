import { createCipheriv, hash } from 'node:crypto'

/** Bytes that look random, and are the same for the same seed. */
export function noise(seed: string, length: number): Buffer {
  return createCipheriv('aes-256-ctr', hash('sha256', seed, 'buffer'), Buffer.alloc(16)).update(Buffer.alloc(length))
}

const u32 = (value: number): Buffer => Buffer.from(Uint32Array.of(value).buffer)
const u64 = (value: number): Buffer => Buffer.from(BigUint64Array.of(BigInt(value)).buffer)
const text = (value: string): Buffer => Buffer.concat([u64(Buffer.byteLength(value)), Buffer.from(value)])

export function safetensorsHeader(entries: object): Buffer {
  return text(JSON.stringify(entries))
}

/** The header of a safetensors file whose tensors have these sizes in bytes. */
export function headerOf(sizes: number[], metadata = {}): Buffer {
  let at = 0
  const entries = sizes.map((size, layer) => [
    `layer.${layer}`,
    { dtype: 'F32', shape: [size / 4], data_offsets: [at, (at += size)] },
  ])
  return safetensorsHeader({ __metadata__: metadata, ...Object.fromEntries(entries) })
}

/** A safetensors file with one tensor for each seed. */
export function safetensors(seeds: string[], tensorBytes = 4096, metadata = {}): Buffer {
  const header = headerOf(
    seeds.map(() => tensorBytes),
    metadata,
  )
  return Buffer.concat([header, ...seeds.map((seed) => noise(seed, tensorBytes))])
}

export interface Tensor {
  name: string
  /** The innermost dimension first. */
  shape: number[]
  /** ggml's type: 0 is float32 and 30 is bfloat16. */
  type: number
  data: Uint8Array
  /** Replaces the true offset. */
  offset?: number
}

/** Whole numbers become uint32, and `{ float }` becomes float32. */
function valueOf(value): Buffer[] {
  if (typeof value === 'string') return [u32(8), text(value)]
  if (typeof value === 'number') return [u32(4), u32(value)]
  if (typeof value === 'boolean') return [u32(7), Buffer.of(Number(value))]
  if ('float' in value) return [u32(6), Buffer.from(Float32Array.of(value.float).buffer)]
  const isText = typeof value[0] === 'string'
  return [u32(9), u32(isText ? 8 : 5), u64(value.length), Buffer.concat(value.map(isText ? text : u32))]
}

export function gguf(metadata: object, tensors: Tensor[]): Buffer {
  const padding = (length: number): Buffer => Buffer.alloc((32 - (length % 32)) % 32)
  const pairs = Object.entries(metadata)
  let at = 0
  const records = tensors.flatMap(({ name, shape, type, data, offset = at }) => {
    at += data.length + padding(data.length).length
    return [text(name), u32(shape.length), ...shape.map(u64), u32(type), u64(offset)]
  })
  const counts = [Buffer.from('GGUF'), u32(3), u64(tensors.length), u64(pairs.length)]
  const header = Buffer.concat([
    ...counts,
    ...pairs.flatMap(([key, value]) => [text(key), ...valueOf(value)]),
    ...records,
  ])
  return Buffer.concat([header, padding(header.length), ...tensors.flatMap(({ data }) => [data, padding(data.length)])])
}

/** A llama of one layer with random weights, which llama.cpp can run. Its tokens are single bytes. */
export function tinyLlama(seed = 'tiny', { context = 256, isEmbedding = false } = {}): Buffer {
  const width = 32
  const bytes = Array.from({ length: 256 }, (_, byte) => `<0x${byte.toString(16).toUpperCase().padStart(2, '0')}>`)
  const tokens = ['<unk>', '<s>', '</s>', ...bytes]
  const tensor = (name: string, ...shape: number[]): Tensor => {
    const random = noise(
      `${seed} ${name}`,
      shape.reduce((a, b) => a * b),
    )
    const weights = Float32Array.from(random, (byte) => (shape.length === 1 ? 1 : (byte - 128) / 256))
    // Only the tokens of lower-case letters get a score, so that the answer is text and does not end.
    const isMute = (at: number): boolean =>
      name === 'output' && !/[a-z]/.test(String.fromCharCode(Math.floor(at / width) - 3))
    return {
      name: `${name}.weight`,
      shape,
      type: 0,
      data: new Uint8Array(weights.map((w, at) => (isMute(at) ? 0 : w)).buffer),
    }
  }
  const matrices = ['attn_q', 'attn_k', 'attn_v', 'attn_output', 'ffn_gate', 'ffn_up', 'ffn_down']
  const metadata = {
    'general.architecture': 'llama',
    'general.file_type': 0,
    'llama.context_length': context,
    'llama.embedding_length': width,
    'llama.block_count': 1,
    'llama.feed_forward_length': width,
    'llama.attention.head_count': 1,
    'llama.attention.layer_norm_rms_epsilon': { float: 1e-5 },
    ...(isEmbedding && { 'llama.pooling_type': 1 }),
    'tokenizer.ggml.model': 'llama',
    'tokenizer.ggml.tokens': tokens,
    'tokenizer.ggml.token_type': [2, 3, 3, ...bytes.map(() => 6)],
  }
  return gguf(metadata, [
    ...['token_embd', 'output'].map((name) => tensor(name, width, tokens.length)),
    ...['output_norm', 'blk.0.attn_norm', 'blk.0.ffn_norm'].map((name) => tensor(name, width)),
    ...matrices.map((name) => tensor(`blk.0.${name}`, width, width)),
  ])
}
