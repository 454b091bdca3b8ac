import { CodedError } from './errors.ts'

type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>

/** Reads until the source ends or exceeds the limit. A result that is longer than the limit is incomplete. */
export async function readUpTo(source: Chunks, maxBytes = Infinity): Promise<Buffer> {
  const chunks: Uint8Array[] = []
  let length = 0
  for await (const chunk of source) {
    chunks.push(chunk)
    if ((length += chunk.length) > maxBytes) break
  }
  return Buffer.concat(chunks)
}

/** @throws {CodedError} E_BODY_TOO_LARGE */
export async function readAtMost(source: Chunks, maxBytes: number, what = 'the body'): Promise<Buffer> {
  const bytes = await readUpTo(source, maxBytes)
  if (bytes.length <= maxBytes) return bytes
  throw new CodedError('E_BODY_TOO_LARGE', `${what} is over the limit of ${maxBytes} bytes`)
}
