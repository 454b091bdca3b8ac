import { noteTotals, totalsOf, type AddEntry, type AddRow, type Content, type Totals } from '../../content/index.ts'
import type { Addition } from '../schemas.ts'
import type { PinningAddOptions } from '../types.ts'
import type { Asker } from '../../../base/http/caller.ts'

/** Follows one `add`, and tells which roots it has made, and of which names they are to be versions. */
export class Roots {
  readonly #options: PinningAddOptions
  readonly #sizes = new Map<string, Totals>()
  /** The earlier trees of which only the changes have come, by their names. */
  readonly #bases = new Map<string, string>()
  readonly #rows = new Map<string, AddRow>()

  constructor(options: PinningAddOptions) {
    this.#options = options
  }

  async *count(entries: AsyncIterable<AddEntry>): AsyncGenerator<AddEntry> {
    for await (const entry of entries) {
      if ((entry.content ?? entry.link) !== undefined) this.#sizeOf(entry.path).files++
      else if (this.#options.bases && entry.cid !== undefined && !entry.path.includes('/'))
        this.#bases.set(entry.path, entry.cid)
      yield entry
    }
  }

  /** A directory comes after what is in it, and the one that wraps all has no name. */
  note(row: AddRow): void {
    this.#sizeOf(row.path).bytes += row.size
    const isRoot = this.#options.wrapWithDirectory ? row.path === '' : !row.path.includes('/')
    if (isRoot) this.#rows.set(`${row.cid}/${row.path}`, row)
  }

  /** Call it after the last row. It counts the unchanged entries, which have not come. */
  async complete(content: Content, asker: Asker): Promise<void> {
    const { bases, car, wrapWithDirectory } = this.#options
    for (const { cid, path } of car ? [] : this.#rows.values()) {
      const base = wrapWithDirectory && bases ? '' : this.#bases.get(path)
      if (base !== undefined) this.#sizes.set(path, await totalsOf(content, cid, base, asker))
      else if (this.#sizeOf(path).files > 1) noteTotals(cid, this.#sizeOf(path))
    }
  }

  list(): [cid: string, added: Addition][] {
    const { naming, pin, car } = this.#options
    const { isOfPaths, source, ...how } = naming ?? {}
    const all = Array.from(this.#rows.values(), ({ cid, path }): [string, Addition] => {
      const given = this.#rows.size === 1 ? pin?.name : undefined
      const name = naming && (pin?.name === undefined ? isOfPaths && !car && path : given)
      if (!name) return [cid, {}]
      const from = source === undefined ? {} : { source: source.endsWith('/') ? source + path : source }
      return [cid, { ...how, ...from, ...(!car && this.#sizeOf(path)), name }]
    })
    return [...new Map(all.map((root) => [`${root[0]}/${root[1].name}`, root])).values()]
  }

  #sizeOf(path: string): Totals {
    const root = this.#options.wrapWithDirectory ? '' : path.split('/', 1)[0]!
    if (!this.#sizes.has(root)) this.#sizes.set(root, { bytes: 0, files: 0 })
    return this.#sizes.get(root)!
  }
}
