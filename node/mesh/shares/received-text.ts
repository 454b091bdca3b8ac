import { quoted, type Command } from '../../../protocols/shared/advice.ts'
import { forThisNode, type Io } from '../../base/cli/io.ts'
import { narrowTable } from '../../base/cli/narrow.ts'
import { printable, someOf } from '../../base/cli/text.ts'
import type { Received } from './received.ts'

export function commandCell(io: Io, command: Command | null): string {
  return command === null ? '-' : printable(forThisNode(io, quoted(command, '')))
}

/** The part of a list that shows what other cells share with this one. It is empty if they share nothing. */
export function receivedText(io: Io, { rows, silent, partial }: Received, width?: number): string {
  const cells = rows.map(({ kind, name, label, cell, reading }) => [
    kind,
    printable(label ?? name),
    cell,
    commandCell(io, reading),
  ])
  return [
    rows.length === 0
      ? ''
      : `\nShared with you\n${narrowTable(['KIND', 'NAME', 'FROM', 'READ BY'], cells, width, { drop: ['READ BY'] })}`,
    silent.length === 0 ? '' : `What ${someOf(silent)} may share with you is missing, because no answer came.\n`,
    partial.length === 0 ? '' : `This list has only the first shares of ${someOf(partial)}.\n`,
  ].join('')
}
