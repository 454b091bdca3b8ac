import { CodedError } from '../../../protocols/shared/errors.ts'
import { readUpTo } from '../../../protocols/shared/read-bytes.ts'
import { streamInput } from '../system/owner.ts'
import { textOf } from '../text/decode.ts'

const MAX_TEXT_BYTES = 16_777_216

/** Reads a file and decodes it with `textOf`. A pipe or a device has no size, so the bytes are counted as they come. */
export async function readText(file: string, code = 'E_INVALID_INPUT', maxBytes = MAX_TEXT_BYTES): Promise<string> {
  const bytes = await readUpTo(streamInput(file), maxBytes)
  if (bytes.length > maxBytes) throw new CodedError(code, `${file} is larger than the limit of ${maxBytes} bytes`)
  return textOf(bytes, file, code)
}
