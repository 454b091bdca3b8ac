import { narrowTable } from '../../base/cli/narrow.ts'
import { printable, someOf } from '../../base/cli/text.ts'
import type { Received } from './received.ts'

/** The part of a list that shows what other cells share with this one. It is empty if they share nothing. */
export function receivedText({ rows, silent, partial }: Received, width?: number): string {
  const cells = rows.map(({ kind, name, label, cell, read }) => [
    kind,
    printable(label ?? name),
    cell,
    printable(read ?? '-'),
  ])
  return [
    rows.length === 0
      ? ''
      : `\nShared with you\n${narrowTable(['KIND', 'NAME', 'FROM', 'READ BY'], cells, width, { drop: ['READ BY'] })}`,
    silent.length === 0 ? '' : `What ${someOf(silent)} may share with you is missing, because no answer came.\n`,
    partial.length === 0 ? '' : `This list has only the first shares of ${someOf(partial)}.\n`,
  ].join('')
}
