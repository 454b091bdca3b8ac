import { CodedError } from '../../../protocols/shared/errors.ts'
import { readSource } from './input.ts'
import type { Io } from './io.ts'
import { humanSize } from './text.ts'

/**
 * Reads a small file, or stdin for `-`.
 *
 * @throws {CodedError} E_INVALID_INPUT or the given code, as soon as the input exceeds the limit
 */
export async function readBytes(
  io: Io,
  path: string,
  maxBytes: number,
  { code = 'E_INVALID_INPUT', hint }: { code?: string; hint?: string } = {},
): Promise<Buffer> {
  const chunks: Uint8Array[] = []
  const limit = humanSize(maxBytes).replace('.0 ', ' ')
  let length = 0
  for await (const chunk of readSource(io, path)) {
    chunks.push(Buffer.from(chunk))
    length += chunks.at(-1)!.length
    if (length > maxBytes) throw new CodedError(code, `${nameOf(path)} is larger than the limit of ${limit}`, { hint })
  }
  return Buffer.concat(chunks)
}

/** Like `readBytes`, for UTF-8 text. */
export async function readText(io: Io, path: string, maxBytes: number): Promise<string> {
  const bytes = await readBytes(io, path, maxBytes)
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes)
  } catch (cause) {
    throw new CodedError('E_INVALID_INPUT', `${nameOf(path)} is not UTF-8 text`, { cause })
  }
}

function nameOf(path: string): string {
  return path === '-' ? 'the input' : path
}
