import { CodedError } from '../../../protocols/shared/errors.ts'
import { readUpTo } from '../../../protocols/shared/read-bytes.ts'
import { decoderFor, SAVE_AS_UTF8 } from '../text/decode.ts'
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
  const bytes = await readUpTo(readSource(io, path), maxBytes)
  if (bytes.length <= maxBytes) return bytes
  const limit = humanSize(maxBytes).replace('.0 ', ' ')
  throw new CodedError(code, `${nameOf(path)} is larger than the limit of ${limit}`, { hint })
}

/** Like `readBytes`, for text. */
export async function readText(io: Io, path: string, maxBytes: number): Promise<string> {
  const bytes = await readBytes(io, path, maxBytes)
  try {
    return decoderFor(bytes, true).decode(bytes)
  } catch (cause) {
    throw new CodedError('E_INVALID_INPUT', `${nameOf(path)} is not UTF-8 text`, { hint: SAVE_AS_UTF8, cause })
  }
}

function nameOf(path: string): string {
  return path === '-' ? 'the input' : path
}
