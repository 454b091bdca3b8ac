import { parseGguf } from './gguf.ts'
import { BadHeader, corrupt, need, NeedsMore, type Header } from './header.ts'
import { formatOf, pickleRefused } from './paths.ts'
import { parseSafetensors } from './safetensors.ts'

const PARSERS = { gguf: parseGguf, safetensors: parseSafetensors, onnx: parseOnnx }

/**
 * Reads and checks the header of a file.
 *
 * @returns the header, and the bytes that were taken from `chunks`
 * @throws {CodedError} E_MODEL_CORRUPT, E_MODEL_UNSAFE
 */
export async function readHeader(
  path: string,
  size: number,
  chunks: AsyncIterator<Uint8Array>,
): Promise<{ header: Header; head: Buffer }> {
  let head = Buffer.alloc(0)
  for (let wanted = Math.min(size, 4096); ;) {
    const pieces: Uint8Array[] = [head]
    for (let length = head.length; length < wanted;) {
      const next = await chunks.next()
      if (next.done === true) throw corrupt(path, `it ends after ${length} of ${size} bytes`)
      pieces.push(next.value)
      length += next.value.length
    }
    head = Buffer.concat(pieces)
    try {
      return { header: parse(path, head, size), head }
    } catch (error) {
      if (error instanceof BadHeader) throw isPickle(head) ? pickleRefused(path) : corrupt(path, error.message)
      if (!(error instanceof NeedsMore)) throw error
      wanted = Math.min(size, Math.max(error.bytes, 2 * head.length))
    }
  }
}

function parse(path: string, head: Buffer, size: number): Header {
  const format = formatOf(path)
  if (format !== undefined) return PARSERS[format](head, size)
  // The external data of ONNX are bare numbers, which can begin with any bytes.
  if (!/\.onnx[._]data/.test(path) && isPickle(head)) throw pickleRefused(path)
  return { cuts: [] }
}

/** Recognises a bare pickle, and the zip archive in which PyTorch keeps one. */
function isPickle(head: Buffer): boolean {
  const start = head.toString('latin1', 0, 4096)
  if (start.startsWith('PK\x03\x04')) return start.includes('.pkl')
  return (head[0] === 0x80 && head[1]! >= 2 && head[1]! <= 5) || /^\(?c(os|posix|nt|builtins|__builtin__)\n/.test(start)
}

/** Walks the fields of the protobuf message as far as its graph, which holds the weights. */
function parseOnnx(head: Buffer, size: number): Header {
  let at = 0
  const varint = (): number => {
    for (let value = 0, scale = 1; scale < 2 ** 70; scale *= 128) {
      need(head, at + 1, size)
      value += (head[at]! & 0x7f) * scale
      if (head[at++]! < 0x80) return value
    }
    throw new BadHeader('it is not an ONNX model')
  }
  for (;;) {
    const tag = varint()
    if (tag < 8 || tag > 255 || (tag % 8 !== 0 && tag % 8 !== 2)) throw new BadHeader('it is not an ONNX model')
    const value = varint()
    if (tag % 8 === 2) at += value
    if (at > size) throw new BadHeader('it is not an ONNX model, or its end is missing')
    if (tag === 7 * 8 + 2) return { cuts: [] }
  }
}
