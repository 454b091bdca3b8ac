import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { parserOf } from '../../../../protocols/shared/schema-parser.ts'
import { encodingOf } from '../../../base/storage/encoding.ts'
import { importedRows } from './import-formats.ts'
import { requirePinnable } from '../pinnable.ts'
import { pinExportRow, type PinRefusedRow } from '../schemas.ts'
import type { PinImportLine } from '../types.ts'

const parseRow = parserOf(pinExportRow)

/** Kubo writes all of its pins into one line; the same holds for a document over several, as `pin ls --json` prints it. */
const MAX_LINE_BYTES = 16 * 1024 * 1024
/** A longer line is not skipped, because the input may have no end. */
const MAX_SKIPPED_BYTES = 4 * MAX_LINE_BYTES
const [LF, CR] = [10, 13]

/** Counts the entries of a list that are not pins themselves. */
export interface LeftOut {
  /** Kubo lists the blocks below a pin too. */
  indirect: number
}

/**
 * The pins of a list: our own export or `pin ls --json`, or what IPFS Cluster and Kubo write (`import-formats.ts`). A
 * line that is not a pin comes as `refused` with its number; empty lines are left out.
 */
export async function* readPinLines(
  upload: AsyncIterable<Uint8Array>,
  leftOut: LeftOut,
): AsyncGenerator<PinImportLine> {
  let begun: { line: number; text: string } | undefined
  for await (const { line, text, fault } of linesOf(utf8Of(upload))) {
    if (fault !== undefined) yield refused(line, 'E_INPUT_LINE', fault)
    else if (begun !== undefined) {
      begun.text += text
      if (begun.text.length > MAX_LINE_BYTES)
        throw new CodedError('E_INVALID_INPUT', 'a document of so many lines is too long', {
          hint: 'give one pin per line',
        })
      if (!/^[\]}]/.test(text)) continue
      yield* pinsOf(begun.line, begun.text, leftOut)
      begun = undefined
    } else if (/^[[{]\s*$/.test(text)) begun = { line, text }
    else if (text.trim() !== '') yield* pinsOf(line, text, leftOut)
  }
  if (begun !== undefined) yield refused(begun.line, 'E_JSON', 'the document that begins here has no end')
}

function* pinsOf(line: number, text: string, leftOut: LeftOut): Generator<PinImportLine> {
  try {
    for (const row of importedRows(text)) {
      if (row === 'indirect') leftOut.indirect += 1
      else yield pinOf(line, row)
    }
  } catch (error) {
    yield refused(line, codeOf(error), messageOf(error))
  }
}

function pinOf(line: number, row: unknown): PinImportLine {
  const parsed = parseRow(row)
  if (parsed.success) {
    try {
      requirePinnable(parsed.data.cid, parsed.data.mode)
      return { type: 'pin', line, pin: parsed.data }
    } catch (error) {
      return { ...refused(line, codeOf(error), messageOf(error)), cid: parsed.data.cid }
    }
  }
  const [issue] = parsed.error.issues
  const where = issue?.path.join('.') ?? ''
  const message = `${where === '' ? '' : `${where}: `}${issue?.message ?? 'not valid'}`
  return { ...refused(line, 'E_PARAMETER', message), cid: cidOf(row) }
}

function refused(line: number, code: string, message: string): PinRefusedRow {
  return { type: 'refused', line, cid: '', code, message }
}

function cidOf(row: unknown): string {
  const cid = row !== null && typeof row === 'object' ? (row as { cid?: unknown }).cid : undefined
  return typeof cid === 'string' ? cid.slice(0, 256) : ''
}

interface Line {
  line: number
  text: string
  /** Why there is no text. */
  fault?: string
}

/** Lines by any line end, each decoded for itself: one in another encoding does not spoil the others. */
async function* linesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Line> {
  let [line, last] = [1, 0]
  let held = new HeldLine()
  for await (const chunk of chunks) {
    let start = 0
    for (let at = 0; at < chunk.length; at++) {
      const byte = chunk[at]!
      const isHalfOfCrLf = byte === LF && last === CR
      last = byte
      if (byte !== LF && byte !== CR) continue
      if (!isHalfOfCrLf) {
        held.add(chunk.subarray(start, at))
        yield held.end(line++)
        held = new HeldLine()
      }
      start = at + 1
    }
    held.add(chunk.subarray(start))
  }
  if (held.length > 0) yield held.end(line)
}

/** The part of a line that has arrived so far. */
class HeldLine {
  length = 0
  #parts: Uint8Array[] = []

  add(part: Uint8Array): void {
    this.length += part.length
    if (this.length > MAX_SKIPPED_BYTES)
      throw new CodedError('E_INPUT_LINE', 'a line has no end within 64 MiB', { hint: 'give one pin per line' })
    if (this.length > MAX_LINE_BYTES) this.#parts = []
    else if (part.length > 0) this.#parts.push(part)
  }

  end(line: number): Line {
    if (this.length > MAX_LINE_BYTES)
      return { line, text: '', fault: `the line is longer than ${MAX_LINE_BYTES} bytes` }
    return decoded(line, Buffer.concat(this.#parts))
  }
}

function decoded(line: number, bytes: Uint8Array): Line {
  try {
    return { line, text: new TextDecoder('utf-8', { fatal: true }).decode(bytes) }
  } catch {
    return { line, text: '', fault: 'the line is not UTF-8: save the list as that' }
  }
}

function toUtf8(encoding: string): (chunk: Uint8Array) => Uint8Array {
  if (encoding === 'utf-8') return (chunk) => chunk
  const decoder = new TextDecoder(encoding)
  return (chunk) => Buffer.from(decoder.decode(chunk, { stream: true }))
}

/** PowerShell writes what a program prints as UTF-16. */
export async function* utf8Of(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let decode: ((chunk: Uint8Array) => Uint8Array) | undefined
  for await (const chunk of chunks) {
    decode ??= toUtf8(encodingOf(chunk))
    yield decode(chunk)
  }
}
