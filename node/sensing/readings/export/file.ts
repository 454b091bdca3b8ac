import type { Columns } from '../format/columns.ts'
import type { ExportFormat } from '../read-routes.ts'
import { READING_COLUMNS, readingRows, STEP_COLUMNS, stepRows, type Rows } from './rows.ts'
import { csvOf, ndjsonOf } from './text.ts'

/** Writes the readings of some sites, one site after the other. */
export async function* fileOf(
  sites: readonly { readonly name: string; readonly runs: AsyncIterable<Columns> }[],
  format: ExportFormat,
  stepS?: number,
): AsyncGenerator<Uint8Array> {
  async function* rows(): AsyncGenerator<Rows> {
    for (const { name, runs } of sites)
      yield* stepS === undefined ? readingRows(name, runs) : stepRows(name, runs, Math.round(1e6 * stepS))
  }
  const write = format === 'parquet' ? (await import('./parquet.ts')).parquetOf : format === 'csv' ? csvOf : ndjsonOf
  yield* write(stepS === undefined ? READING_COLUMNS : STEP_COLUMNS, rows())
}
