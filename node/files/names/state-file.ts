import { jsonIn } from '../../../protocols/shared/json-in.ts'
import type { Client } from '../../base/cli/client.ts'
import { codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { utf8Of } from '../../base/text/decode.ts'
import type { PinImportRow, PinRefusedRow } from '../pins/index.ts'
import { usualTime } from '../../../protocols/shared/usual-time.ts'
import { exportNames, IMPORT_BATCH, importNames } from './routes.ts'
import { nameExportRow, type NameExportRow, type NameImportDocument } from './schemas.ts'

/** Whether a line may be a name; a pin with such metadata is told from it when it is read. */
const MAY_BE_NAME = /"type"\s*:\s*"name"/
const LINE_END = /\r\n|\r|\n/
/** A longer line holds pins of Kubo, which writes all into one. */
const MAX_LINE_BYTES = 65_536

/** Yields nothing for a node that is in no cell or does not support names. Its pins are still exported. */
export async function* exportedNames(client: Client): AsyncGenerator<NameExportRow> {
  try {
    yield* client.rows(exportNames)
  } catch (error) {
    if (!/^E_(NOT_IN_ROLE|NO_ROUTE)$/.test(codeOf(error))) throw error
  }
}

/** Takes the names out of a file of pins and sets them; the pins keep the numbers of their lines. */
export class NameImport {
  readonly refused: PinRefusedRow[] = []
  readonly replaced: PinImportRow[] = []
  imported = 0
  readonly #client: Client
  #line = 1
  readonly #rows: { line: number; row: NameExportRow }[] = []

  constructor(client: Client) {
    this.#client = client
  }

  /** @returns the file without its names */
  async *take(file: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    let rest = ''
    // As latin1 each byte is a letter, and comes out as it was.
    for await (const chunk of utf8Of(file)) {
      const text = rest + Buffer.from(chunk).toString('latin1')
      // A CRLF is never split.
      const end = Math.max(text.lastIndexOf('\n'), text.lastIndexOf('\r', text.length - 2)) + 1
      const isWhole = end > 0 || text.length > MAX_LINE_BYTES
      rest = isWhole && end > 0 ? text.slice(end) : isWhole ? '' : text
      if (isWhole) yield this.#without(end > 0 ? text.slice(0, end) : text)
    }
    yield this.#without(rest)
  }

  #without(text: string): Uint8Array {
    if (!MAY_BE_NAME.test(text)) {
      this.#line += text.split(LINE_END).length - 1
      return Buffer.from(text, 'latin1')
    }
    const kept: string[] = []
    for (const [at, part] of text.split(/(\r\n|\r|\n)/).entries()) {
      const isLineEnd = at % 2 === 1
      if (isLineEnd) this.#line += 1
      kept.push(isLineEnd || !this.#isName(part) ? part : '')
    }
    return Buffer.from(kept.join(''), 'latin1')
  }

  #isName(text: string): boolean {
    const row = MAY_BE_NAME.test(text) ? jsonOf(text) : undefined
    if (row?.type !== 'name') return false
    const parsed = nameExportRow.safeParse(withUsualTimes(row))
    if (parsed.success) this.#rows.push({ line: this.#line, row: parsed.data })
    else {
      const [issue] = parsed.error.issues
      this.#refuse(this.#line, 'E_PARAMETER', `${issue?.path.join('.')}: ${issue?.message}`)
    }
    return true
  }

  /** Call this once the pins are imported, because the versions take their claims over. */
  async send(): Promise<void> {
    for (let from = 0; from < this.#rows.length;) {
      let [to, versions] = [from, 0]
      while (to < this.#rows.length && to - from < IMPORT_BATCH && versions < 10 * IMPORT_BATCH)
        versions += this.#rows[to++]!.row.versions.length
      await this.#sendBatch(this.#rows.slice(from, (from = to)))
    }
  }

  async #sendBatch(batch: { line: number; row: NameExportRow }[]): Promise<void> {
    const { imported, refused, replaced = [] } = await this.#set(batch.map(({ row }) => row))
    this.imported += imported
    const lineOf = (name: string): number => batch.find(({ row }) => row.name === name)?.line ?? 0
    for (const { name, code, message } of refused) this.#refuse(lineOf(name), code, `${name}: ${message}`)
    for (const { name, message } of replaced)
      this.replaced.push({ type: 'replaced', line: lineOf(name), cid: `@${name}`, message })
  }

  /** A node that cannot set names takes the pins of the file all the same. */
  async #set(rows: NameExportRow[]): Promise<NameImportDocument> {
    try {
      return await this.#client.ask(importNames, { rows })
    } catch (error) {
      const code = codeOf(error)
      if (!/^E_(NOT_IN_ROLE|NO_ROUTE)$/.test(code)) throw error
      return { imported: 0, refused: rows.map(({ name }) => ({ name, code, message: messageOf(error) })) }
    }
  }

  #refuse(line: number, code: string, message: string): void {
    this.refused.push({ type: 'refused', line, cid: '', code, message })
  }
}

function withUsualTimes(row: { versions?: unknown }): object {
  if (!Array.isArray(row.versions)) return row
  const versions = (row.versions as ({ time?: unknown } | null)[]).map((version) =>
    typeof version?.time === 'string' ? { ...version, time: usualTime(version.time) } : version,
  )
  return { ...row, versions }
}

function jsonOf(text: string): { type?: unknown; versions?: unknown } | undefined {
  return jsonIn(new TextDecoder().decode(Buffer.from(text, 'latin1'))) as { type?: unknown } | undefined
}
