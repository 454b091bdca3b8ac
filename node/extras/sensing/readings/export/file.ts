import type { ExportFormat } from '../read-routes.ts'
import { READING_COLUMNS, readingRows, STEP_COLUMNS, stepRows, type Item, type Rows, type StepOf } from './rows.ts'
import { csvOf, ndjsonOf } from './text.ts'

/** Writes the readings of some sites, one site after the other. */
export async function* fileOf(
  sites: readonly { readonly name: string; readonly runs: AsyncIterable<Item> }[],
  format: ExportFormat,
  { stepOf, hasSeries = false }: { stepOf?: StepOf | undefined; hasSeries?: boolean } = {},
): AsyncGenerator<Uint8Array> {
  async function* rows(): AsyncGenerator<Rows> {
    for (const { name, runs } of sites)
      for await (const some of stepOf === undefined ? readingRows(name, runs) : stepRows(name, runs, stepOf))
        yield { ...some, series: hasSeries ? (some.series ?? '') : undefined }
  }
  const write = format === 'parquet' ? (await import('./parquet.ts')).parquetOf : format === 'csv' ? csvOf : ndjsonOf
  yield* write(stepOf === undefined ? READING_COLUMNS : STEP_COLUMNS, rows(), hasSeries)
}
