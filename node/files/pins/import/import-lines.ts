import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { parserOf } from '../../../../protocols/shared/schema-parser.ts'
import { textIn, utf8Of } from '../../../base/text/decode.ts'
import { CR, LineSplitter } from '../../../base/text/lines.ts'
import { importedRows } from './import-formats.ts'
import { requirePinnable } from '../pinnable.ts'
import { pinExportRow, type PinRefusedRow } from '../schemas.ts'
import type { PinImportLine } from '../types.ts'

const parseRow = parserOf(pinExportRow)

/** Kubo writes all of its pins into one line; the same holds for a document over several, as `pin ls --json` prints it. */
const MAX_LINE_BYTES = 16 * 1024 * 1024
/** A longer line is not skipped, because the input may have no end. */
const MAX_SKIPPED_BYTES = 4 * MAX_LINE_BYTES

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
  let line = 0
  for await (const bytes of linesOf(utf8Of(upload))) {
    line += 1
    const text = textIn(bytes)
    if (bytes.length > MAX_LINE_BYTES)
      yield refused(line, 'E_INPUT_LINE', `the line is longer than ${MAX_LINE_BYTES} bytes`)
    else if (text === undefined) yield refused(line, 'E_INPUT_LINE', 'the line is not UTF-8; save the list as UTF-8')
    else if (begun !== undefined) {
      begun.text += text
      if (begun.text.length > MAX_LINE_BYTES)
        throw new CodedError('E_INVALID_INPUT', 'the JSON document spans too many lines', {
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

/** Splits at any line end. */
async function* linesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  const splitter = new LineSplitter(MAX_LINE_BYTES)
  let last: number | undefined
  for await (const chunk of chunks) {
    const text = Buffer.from(chunk).toString('latin1')
    const unseen = last === CR ? text.replace(/^\n/, '') : text
    last = chunk.at(-1) ?? last
    yield* splitter.take(Buffer.from(unseen.replace(/\r\n?/g, '\n'), 'latin1'))
    if (splitter.heldBytes > MAX_SKIPPED_BYTES)
      throw new CodedError('E_INPUT_LINE', 'a line has no end within 64 MiB', { hint: 'give one pin per line' })
  }
  if (splitter.heldBytes > 0) yield splitter.end()
}
