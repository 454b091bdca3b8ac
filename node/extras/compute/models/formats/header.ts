import { CodedError } from '../../../../../protocols/shared/errors.ts'

export const MAX_HEADER_BYTES = 64 * 1_048_576
export const MAX_TENSORS = 65_536

/** What the start of a file says about it. */
export interface Header {
  /** The offsets at which tensors begin, in ascending order. */
  cuts: number[]
  task?: string | undefined
  context?: number | undefined
  quantisation?: string | undefined
  licence?: string | undefined
  /** A GGUF model says how its tokens are pooled into one vector. */
  hasPooling?: boolean
}

/** A parser throws this when the header continues beyond the bytes that it was given. */
export class NeedsMore extends Error {
  readonly bytes: number

  constructor(bytes: number) {
    super('the header continues')
    this.bytes = bytes
  }
}

/** A parser throws this with the reason why the header is corrupt. */
export class BadHeader extends Error {}

/** Makes sure that `head` reaches this offset. */
export function need(head: Uint8Array, end: number, size: number): void {
  if (end > size) throw new BadHeader('its header reaches beyond the end of the file')
  if (end > MAX_HEADER_BYTES) throw new BadHeader('its header is larger than 64 MiB')
  if (end > head.length) throw new NeedsMore(end)
}

export interface Extent {
  name: string
  begin: number
  end: number
}

/** Checks that the tensors lie inside the file and do not overlap. @returns the offsets at which they begin */
export function cutsOf(tensors: Extent[], size: number): number[] {
  let previous: Extent | undefined
  for (const tensor of tensors.sort((a, b) => a.begin - b.begin || a.end - b.end)) {
    if (!(tensor.end <= size))
      throw new BadHeader(`the tensor ${quoted(tensor.name)} reaches beyond the end of the file`)
    if (previous !== undefined && tensor.begin < previous.end)
      throw new BadHeader(`the tensors ${quoted(previous.name)} and ${quoted(tensor.name)} overlap`)
    previous = tensor
  }
  return [...new Set(tensors.map(({ begin }) => begin))]
}

export const quoted = (name: string): string => JSON.stringify(name.slice(0, 80))

export function corrupt(path: string, reason: string): CodedError {
  return new CodedError('E_MODEL_CORRUPT', `${path} is corrupt: ${reason}`, {
    hint: 'nothing was added; get the file again from its source',
  })
}
