import { codeOf } from '../../../protocols/shared/errors.ts'
import { noteCut, widthOf, type Io } from '../../base/cli/io.ts'
import { printable, shellWord, someOf } from '../../base/cli/text.ts'
import { declaredTable } from '../../base/host/catalog.ts'
import type { GivenParams } from '../../base/http/route.ts'
import { MAX_LISTED_PEERS } from '../../mesh/network/index.ts'
import { cursorIn, UntrustedValue, type Field } from './fields.ts'
import { USUAL_ROWS } from './endpoint.ts'
import type { queryMesh, QueryRow } from './routes.ts'
import { queryHeader, queryLine } from './rows.ts'
import { QuerySums } from './sums.ts'

const TIME_WIDTH = 10

type Params = GivenParams<typeof queryMesh>

/** Prints the answers to one query, and tells on stderr where they are cut. */
export class Report {
  readonly #io: Io
  readonly #params: Params
  /** By peer id. */
  readonly #nodes = new Map<string, { name: string; rows: number; last?: unknown; next?: string }>()
  readonly #cuts: string[] = []
  readonly #notes = new Set<string>()
  /** The names of the nodes whose notes were left out. */
  readonly #repeaters = new Set<string>()
  /** The error of `--strict`, which follows the output. */
  #failure: unknown

  constructor(io: Io, params: Params) {
    this.#io = io
    this.#params = params
  }

  get isEmpty(): boolean {
    return this.#nodes.size === 0
  }

  async printSums(rows: AsyncIterable<QueryRow>): Promise<void> {
    const sums = new QuerySums(this.#params.what)
    let time: string | undefined
    for await (const row of this.#watched(rows)) {
      sums.add(row)
      time = row.time
    }
    for (const { name } of this.#cutNodes()) sums.markPartial(name)
    const text = (width?: number): string => `${time ? `${time}\n` : ''}${sums.text(width)}`
    await this.#io.document({ ...sums.document(), ...(time && { time }) }, text)
    this.#end()
  }

  /** A table of the whole mesh ends after some nodes, and sums of all nodes follow it. JSON always has every row. */
  async printRows(rows: AsyncIterable<QueryRow>, columns: readonly Field[] | undefined): Promise<void> {
    const io = this.#io
    const { what, cell, nodes, withTime } = this.#params
    const [indent, room] = withTime
      ? [' '.repeat(TIME_WIDTH), (width?: number) => width && width - TIME_WIDTH]
      : ['', (width?: number) => width]
    const line = (row: QueryRow, width?: number): string =>
      (row.time ? `${row.time.slice(11, 19)}Z ` : '') +
      queryLine(what, row, room(width), columns).replaceAll(/\n(?=.)/g, `\n${indent}`)
    const sums = io.flags.json || (cell ?? nodes) !== undefined ? undefined : new QuerySums(what)
    let header = io.flags.json
      ? ''
      : `${indent && 'TIME'.padEnd(TIME_WIDTH)}${queryHeader(what, room(widthOf(io)), columns)}\n`
    // A query that is refused has no table.
    const head = async () => {
      if (header !== '') await io.write(header)
      header = ''
    }
    let isSummed = false
    for await (const row of this.#watched(rows)) {
      await head()
      sums?.add(row)
      isSummed = sums !== undefined && this.#nodes.size > MAX_LISTED_PEERS + 1
      if (!isSummed && !(sums !== undefined && this.#isRepeatedNote(row)))
        await io.row(row, (width) => line(row, width))
    }
    await head()
    if (this.#repeaters.size > 0)
      this.#cuts.push(
        `Each note is shown only once. The same notes of ${someOf([...this.#repeaters])} are left out; --json lists all.`,
      )
    if (isSummed) {
      for (const { name } of this.#cutNodes()) sums!.markPartial(name)
      await io.write(`\n${sums!.text(widthOf(io))}\n`)
      const { size } = this.#nodes
      this.#cuts.push(`The table is cut after ${MAX_LISTED_PEERS + 1} of ${size} nodes; --json or --nodes N lists all.`)
    }
    this.#end()
  }

  /** The nodes of a healthy mesh all give the same advice. */
  #isRepeatedNote({ peerId, name, data }: QueryRow): boolean {
    const finding = new UntrustedValue(data)
    if (this.#params.what !== 'doctor' || finding.at('verdict').value() !== 'note') return false
    const text = `${finding.at('check').text()} ${finding.at('message').text()}`
    const isRepeated = this.#notes.has(text)
    this.#notes.add(text)
    if (isRepeated) this.#repeaters.add(printable(name || peerId))
    return isRepeated
  }

  async *#watched(rows: AsyncIterable<QueryRow>): AsyncGenerator<QueryRow> {
    try {
      for await (const row of rows) {
        this.#note(row)
        yield row
      }
    } catch (error) {
      if (codeOf(error) !== 'E_QUERY_INCOMPLETE') throw error
      this.#failure = error
    }
  }

  #note({ peerId, name, data, next }: QueryRow): void {
    if (next !== undefined)
      return void this.#cuts.push(`More nodes follow; --after-node ${shellWord(next)} gets the next page.`)
    const node = this.#nodes.getOrInsert(peerId, { name: name || peerId, rows: 0 })
    const cursor = cursorIn(data)
    if (cursor !== undefined) node.next = cursor
    else if (data !== undefined) Object.assign(node, { rows: node.rows + 1, last: data })
  }

  /** A plain answer of some topics does not mark a full page, so such a page may also be the last one. */
  #cutNodes(): { name: string; next: string }[] {
    const { what, where, allRows, top, limit = USUAL_ROWS } = this.#params
    const { cursor = 'next', maxRows = limit } = declaredTable('queries')[what] ?? {}
    const isUnmarked = cursor !== 'next' && (where ?? top) === undefined && allRows !== true
    return [...this.#nodes.values()].flatMap(({ name, rows, last, next }) => {
      if (next !== undefined) return { name, next }
      return isUnmarked && rows === maxRows ? { name, next: new UntrustedValue(last).at(cursor).text() } : []
    })
  }

  #end(): void {
    const cut = this.#cutNodes()
    if (cut.length > 0) {
      const names = someOf(cut.map(({ name }) => name))
      const page = cut.length === 1 ? `, and --after ${shellWord(cut[0]!.next)} the next page` : ''
      this.#cuts.push(`The answer of ${names} is cut at the end of a page; --all-rows gives all rows${page}.`)
    }
    const { what, limit = 0 } = this.#params
    const { maxRows = Infinity, rest } = declaredTable('queries')[what] ?? {}
    const full = [...this.#nodes.values()].filter(({ rows }) => rows === maxRows).map(({ name }) => name)
    if (rest !== undefined && full.length > 0)
      this.#cuts.push(`The answer of ${someOf(full)} may be cut at ${maxRows} rows; ${rest}.`)
    if (limit > maxRows) this.#cuts.push(`A node gives at most ${maxRows} ${what} at a time; --from chooses others.`)
    for (const text of this.#cuts) noteCut(this.#io, text)
    if (this.#failure !== undefined) throw this.#failure
  }
}
