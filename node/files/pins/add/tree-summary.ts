import type { Io } from '../../../base/cli/io.ts'
import { counted, humanSize, printable } from '../../../base/cli/text.ts'
import type { TarEntry } from '../../content/index.ts'

/** What `add` says after a tree, where a long list of files cannot push it out of sight. */
export class TreeSummary {
  readonly leftOut: string[] = []
  readonly executables: string[] = []
  readonly #counts = { file: 0, directory: 0, symlink: 0 }
  #bytes = 0

  async *count(entries: AsyncIterable<TarEntry>): AsyncGenerator<TarEntry> {
    for await (const entry of entries) {
      this.#counts[entry.type]++
      this.#bytes += entry.size
      yield entry
    }
  }

  /** With `-q`, it prints only if something was left out. */
  print({ stderr, flags }: Io, verb: string): void {
    const { file, directory, symlink } = this.#counts
    if (directory === 0 || (flags.quiet !== undefined && this.leftOut.length === 0)) return
    const links = symlink === 0 ? '' : ` and ${counted(symlink, 'link')}`
    const place = directory === 1 ? '1 directory' : `${directory} directories`
    const rest = this.leftOut.length === 0 ? '; nothing was left out' : ''
    stderr.write(`${verb} ${counted(file, 'file')} (${humanSize(this.#bytes)})${links} in ${place}${rest}\n`)
    for (const text of this.leftOut) stderr.write(`warning: ${printable(text)}\n`)
  }
}

/** Unlike a note, this is also printed with `-q`. */
export function warn(io: Io, text: string): void {
  io.stderr.write(`warning: ${printable(text)}\n`)
}
