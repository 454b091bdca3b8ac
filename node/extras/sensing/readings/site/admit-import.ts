import { MAX_SERIES } from '../../../../../protocols/readings/series.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import type { Columns } from '../format/columns.ts'
import type { Terms } from '../format/root.ts'
import { PLAIN, tableOf, type Table } from '../format/table.ts'
import type { SeriesList } from './series-list.ts'

/**
 * Gives each batch of an import its series. They are admitted last, so that a file that fails takes no places in the list.
 *
 * @param series - that of the batches that name none
 */
export async function* admitImport(
  batches: AsyncIterable<Columns | Table>,
  series: string,
  { signal, hasSeries }: Pick<Terms, 'signal' | 'hasSeries'>,
  list: SeriesList,
): AsyncGenerator<Table> {
  const refuse = (hint: string): CodedError =>
    new CodedError('E_READINGS_SERIES', `the signal ${signal} has ${hasSeries ? 'many' : 'no'} series`, { hint })
  if (!hasSeries && series !== PLAIN) throw refuse('leave out --tag')
  const names = new Set<string>()
  for await (const batch of batches) {
    if (hasSeries && series === PLAIN && 'timesUs' in batch)
      throw refuse('name one with its tags, such as --tag room=kitchen --tag field=temperature')
    const table = tableOf(batch, series)
    for (const name of table.keys()) names.add(name)
    if (names.size > (hasSeries ? MAX_SERIES : 1))
      throw new CodedError(
        'E_INPUT_COLUMN',
        `the file holds several series, and more than the signal ${signal} can keep`,
        {
          hint: `choose one with --where series=NAME${hasSeries ? '' : ', or add a signal with --series'}`,
        },
      )
    yield hasSeries ? table : new Map(table.values().map((columns) => [PLAIN, columns]))
  }
  // An export also holds the readings from before its signal had series.
  names.delete(PLAIN)
  const refusal = hasSeries ? list.admitAll(names) : undefined
  if (refusal !== undefined) throw new CodedError('E_READINGS_SERIES', refusal)
}
