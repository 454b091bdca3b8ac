import { BadHeader, cutsOf, MAX_TENSORS, need, quoted, type Extent, type Header } from './header.ts'

const [STRING, ARRAY] = [8, 9]
/** The size of a value in the metadata, by its type. */
const VALUE_BYTES = [1, 1, 2, 2, 4, 4, 4, 1, undefined, undefined, 8, 8, 8]
/** The number of weights in a block and its size in bytes, by ggml's tensor type. */
// prettier-ignore
const BLOCKS: Record<number, readonly [weights: number, bytes: number]> = {
  0: [1, 4], 1: [1, 2], 2: [32, 18], 3: [32, 20], 6: [32, 22], 7: [32, 24], 8: [32, 34], 10: [256, 84], 11: [256, 110],
  12: [256, 144], 13: [256, 176], 14: [256, 210], 15: [256, 292], 16: [256, 66], 17: [256, 74], 18: [256, 98],
  19: [256, 50], 20: [32, 18], 21: [256, 110], 22: [256, 82], 23: [256, 136], 24: [1, 1], 25: [1, 2], 26: [1, 4],
  27: [1, 8], 28: [1, 8], 29: [256, 56], 30: [1, 2], 34: [256, 54], 35: [256, 66], 39: [32, 17],
}
/** By the value of `general.file_type`. */
const FILE_TYPES = (
  'F32 F16 Q4_0 Q4_1 - - - Q8_0 Q5_0 Q5_1 Q2_K Q3_K_S Q3_K_M Q3_K_L Q4_K_S Q4_K_M Q5_K_S Q5_K_M Q6_K IQ2_XXS IQ2_XS ' +
  'Q2_K_S IQ3_XS IQ3_XXS IQ1_S IQ4_NL IQ3_S IQ3_M IQ2_S IQ2_M IQ4_XS IQ1_M BF16 - - - TQ1_0 TQ2_0 MXFP4_MOE'
).split(' ')

/** Parses the header of a GGUF file of version 2 or 3: the metadata, and then a record for each tensor. */
export function parseGguf(head: Buffer, size: number): Header {
  const input = new Cursor(head, size)
  if (input.take(4).toString('latin1') !== 'GGUF') throw new BadHeader('it does not begin with "GGUF"')
  const version = input.u32()
  if (version !== 2 && version !== 3) throw new BadHeader(`its version is ${version}, and not 2 or 3`)
  const [count, keys] = [input.u64(), input.u64()]
  if (count > MAX_TENSORS || keys > MAX_TENSORS) throw new BadHeader(`it claims ${count} tensors and ${keys} keys`)
  const metadata = new Map(Array.from({ length: keys }, () => [input.text(), input.value(input.u32())]))
  const tensors = Array.from({ length: count }, () => readTensor(input))
  const number = (key: string): number | undefined => [metadata.get(key)].find((value) => typeof value === 'number')
  const alignment = number('general.alignment') ?? 32
  if (!Number.isInteger(Math.log2(alignment))) throw new BadHeader(`its alignment ${alignment} is not a power of two`)
  const start = Math.ceil(input.at / alignment) * alignment
  const placed = tensors.map(({ name, begin, end }) => ({ name, begin: start + begin, end: start + end }))
  const architecture = metadata.get('general.architecture')
  const hasPooling = (number(`${architecture}.pooling_type`) ?? 0) > 0
  const cuts = cutsOf(placed, size)
  // Only the first part of a split model has metadata.
  if (architecture === undefined) return { cuts }
  return {
    cuts,
    hasPooling,
    task: hasPooling || String(architecture).includes('bert') ? 'embedding' : 'chat',
    context: number(`${architecture}.context_length`) || undefined,
    quantisation: FILE_TYPES[number('general.file_type') ?? -1],
    licence: metadata.get('general.license')?.toString(),
  }
}

function readTensor(input: Cursor): Extent {
  const [name, dimensions] = [input.text(), input.u32()]
  if (dimensions > 4) throw new BadHeader(`the tensor ${quoted(name)} has ${dimensions} dimensions`)
  const count = Array.from({ length: dimensions }, () => input.u64()).reduce((a, b) => a * b, 1)
  // A type that is newer than the table takes at least one bit for each weight.
  const [weights, bytes] = BLOCKS[input.u32()] ?? [8, 1]
  const begin = input.u64()
  return { name, begin, end: begin + Math.ceil(count / weights) * bytes }
}

class Cursor {
  at = 0
  readonly #head: Buffer
  readonly #size: number

  constructor(head: Buffer, size: number) {
    this.#head = head
    this.#size = size
  }

  take(length: number): Buffer {
    return this.#head.subarray(this.#skip(length), this.at)
  }

  u32(): number {
    return this.#head.readUInt32LE(this.#skip(4))
  }

  u64(): number {
    return this.u32() + this.u32() * 2 ** 32
  }

  /** Longer texts, such as chat templates, are of no use here. */
  text(): string {
    return this.take(this.u64()).toString('utf8', 0, 200)
  }

  /** Reads texts and 32-bit integers, and skips all other values. */
  value(type: number): string | number | undefined {
    if (type === STRING) return this.text()
    if (type === 4 || type === 5) return this.u32()
    const [element, count] = type === ARRAY ? [this.u32(), this.u64()] : [type, 1]
    const bytes = VALUE_BYTES[element]
    if (bytes !== undefined) this.#skip(count * bytes)
    else if (element === STRING) for (let i = 0; i < count; i++) this.#skip(this.u64())
    else throw new BadHeader(`its metadata has a value of the unknown type ${element}`)
    return undefined
  }

  /** @returns the offset before the step */
  #skip(length: number): number {
    need(this.#head, this.at + length, this.#size)
    return (this.at += length) - length
  }
}
