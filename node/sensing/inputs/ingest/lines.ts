import { CodedError } from '../../../../protocols/shared/errors.ts'
import { utf8Of } from '../../../base/text/decode.ts'
import { CR, LF } from '../../../base/text/lines.ts'
import { refuseNoText } from './not-text.ts'

export const MAX_LINE_CHARS = 64 * 1024
/** A table that is imported may have documents or images in the columns that are not read. */
export const MAX_IMPORTED_CHARS = 2 ** 22
/** A file is given up when a line that is being skipped has not ended after this many bytes. */
const MAX_SKIPPED_BYTES = 67_108_864

/** Consecutive lines, each with its line feed. */
export interface LineBytes {
  readonly bytes: Buffer
  /** the first line was too long, and is only its end */
  readonly isCut: boolean
  /** the bytes come from UTF-16 */
  readonly isWide: boolean
}

/**
 * Cuts chunks of bytes at ends of line, one piece per chunk. Memory stays under one chunk and one line.
 *
 * @param isLive - a sensor may recover from any amount of noise
 * @returns a transform for it-pipe; ends of line may be LF, CRLF or CR
 */
export function lineBytes(
  maxChars = MAX_LINE_CHARS,
  isLive = false,
): (source: AsyncIterable<Uint8Array>) => AsyncGenerator<LineBytes> {
  return async function* (source) {
    // A character has four bytes at most.
    const cutter = new Cutter(4 * maxChars)
    let isWide = false
    const onStart = (bytes: Buffer, encoding: string): void => {
      refuseNoText(bytes)
      isWide = encoding !== 'utf-8'
    }
    for await (const chunk of utf8Of(source, onStart)) {
      const whole = cutter.take(chunk)
      if (whole !== undefined) yield { ...whole, isWide }
      if (!isLive && cutter.heldBytes > MAX_SKIPPED_BYTES)
        throw new CodedError('E_INPUT_LINE', 'a line has no end within 64 MiB', {
          hint: 'give a text with one row on each line',
        })
    }
    const last = cutter.end()
    if (last.bytes.length > 0) yield { ...last, isWide }
  }
}

/** Buffers an incomplete line until its end arrives. */
class Cutter {
  heldBytes = 0
  #held: Uint8Array[] = []
  readonly #maxBytes: number

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  /** @returns the complete lines, if there are any */
  take(chunk: Uint8Array): Omit<LineBytes, 'isWide'> | undefined {
    const end = endOfLines(chunk)
    // A CR at the end may be half of a CRLF, which the next byte tells.
    const isReturned = end === 0 && chunk.length > 0 && this.#held.at(-1)?.at(-1) === CR && chunk[0] !== LF
    const whole = end > 0 || isReturned ? this.#release(chunk.subarray(0, end)) : undefined
    const rest = chunk.subarray(end)
    if (rest.length > 0) this.#held.push(rest)
    this.heldBytes += rest.length
    // For a line that is too long, all that still matters is whether it ends in CR.
    if (this.heldBytes > this.#maxBytes) this.#held = [Uint8Array.from(rest.subarray(-1))]
    return whole
  }

  /** @returns the last line, with an end */
  end(): Omit<LineBytes, 'isWide'> {
    const isEnded = this.heldBytes === 0 || this.#held.at(-1)?.at(-1) === CR
    return this.#release(isEnded ? new Uint8Array() : Uint8Array.of(LF))
  }

  #release(end: Uint8Array): Omit<LineBytes, 'isWide'> {
    const bytes = Buffer.concat([...this.#held, end])
    const isCut = this.heldBytes > this.#maxBytes
    this.#held = []
    this.heldBytes = 0
    // Old Macs end lines by CR alone.
    if (bytes.at(-1) === CR) for (let at = 0; at < bytes.length; at++) if (bytes[at] === CR) bytes[at] = LF
    return { bytes, isCut }
  }
}

/** Where the last whole line ends; 0 for none. */
function endOfLines(chunk: Uint8Array): number {
  const end = chunk.lastIndexOf(LF)
  return 1 + (end >= 0 || chunk.length < 2 ? end : chunk.lastIndexOf(CR, chunk.length - 2))
}
