import type { Io } from '../../../base/cli/io.ts'
import { counted, humanSize, printable, someOf } from '../../../base/cli/text.ts'
import { joined, type AddRow } from '../../content/index.ts'
import type { Changes, TreeAdd } from '../../trees/index.ts'

/** What `add` says after a tree, where a long list of files cannot push it out of sight. */
export class TreeSummary {
  /** Absent if the only input was read as a stream, or by the node. */
  trees: TreeAdd | undefined
  readonly executables: string[] = []
  readonly changes: [name: string, changes: Changes][] = []

  /** With `-q`, it prints only if something was left out. */
  print(io: Io, verb: 'added' | 'hashed', keepsModes: boolean): void {
    const counts = { file: 0, directory: 0, symlink: 0 }
    let bytes = 0
    for (const { source } of this.trees?.readings ?? [])
      for (const [below, found] of source.entries) {
        counts[found.type]++
        bytes += found.size
        if (found.type === 'file' && found.permissions & 0o100) this.executables.push(joined(source.path, below))
      }
    const leftOut = this.trees?.omitted.describe() ?? []
    const { file, directory, symlink } = counts
    if (directory > 0 && (io.flags.quiet === undefined || leftOut.length > 0)) {
      const links = symlink === 0 ? '' : ` and ${counted(symlink, 'link')}`
      const place = directory === 1 ? '1 directory' : `${directory} directories`
      const rest = leftOut.length === 0 ? '; nothing was left out' : ''
      io.stderr.write(`${verb} ${counted(file, 'file')} (${humanSize(bytes)})${links} in ${place}${rest}\n`)
    }
    for (const [name, changes] of this.changes) io.note(`${printable(name)}: ${describeChanges(changes)}`)
    for (const text of leftOut) warn(io, text)
    if (this.executables.length > 0 && verb === 'added' && !keepsModes)
      io.note(
        `The executable bit of ${printable(someOf(this.executables))} is not stored. To keep it, add --preserve-mode.`,
      )
  }
}

function describeChanges({ added, changed, removed, unchanged, readFiles, readBytes }: Changes): string {
  const counts = `${added} added, ${changed} changed, ${removed} removed and ${unchanged} unchanged since the last add`
  return `${counts}; read ${counted(readFiles, 'file')} (${humanSize(readBytes)})`
}

/** Prints the rows of many unchanged files with one write, which takes a fraction of the time. */
export function printRows(io: Io, rows: AddRow[]): Promise<void> {
  const { json, quiet } = io.flags
  const lineOf = (row: AddRow): string =>
    json ? JSON.stringify(row) : quiet ? row.cid : `added ${row.cid} ${printable(row.path)}`
  return io.write(`${rows.map(lineOf).join('\n')}\n`)
}

/** Unlike a note, this is also printed with `-q`. */
export function warn(io: Io, text: string): void {
  io.stderr.write(`warning: ${printable(text)}\n`)
}
