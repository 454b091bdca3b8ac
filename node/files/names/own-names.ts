import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, suggestName } from '../../../protocols/shared/errors.ts'
import type { CellState } from '../../mesh/cell/index.ts'
import { someOf } from '../../base/cli/text.ts'
import { editDistance } from '../../base/config/keys.ts'
import type { Asker } from '../../base/http/caller.ts'
import { agreedNames } from '../pins/index.ts'
import type { History, Listed } from './history.ts'
import type { Migration } from './migration/migration.ts'
import type { Note } from './migration/notes.ts'
import { unnumberedValues } from './migration/values.ts'
import { idOf, isSetName, nameIn, namesIn, versionsOf } from './model.ts'

/** At most this many names are compared with an unknown one, to bound the work of a suggestion. */
const MAX_COMPARED = 1_000
/** The edit distance beyond which a name is not suggested. */
const FARTHEST = 3

/** Reads the names of this node's cell, as this node has applied them. */
export class OwnNames {
  readonly #cell: CellState
  readonly #migration: Pick<Migration, 'notesFor' | 'allNotes'>
  readonly #isCell: (name: string) => boolean

  /** @param isCell - whether a cell of the mesh has this name */
  constructor(cell: CellState, migration: Pick<Migration, 'notesFor' | 'allNotes'>, isCell: (name: string) => boolean) {
    this.#cell = cell
    this.#migration = migration
    this.#isCell = isCell
  }

  /** Checks a name that is to become a set one. @throws {CodedError} E_INVALID_INPUT where `@alpha/site` could mean two things */
  checkNew(name: string): void {
    if (!this.#isCell(name)) return
    throw new CodedError(
      'E_INVALID_INPUT',
      `${name} is the name of a cell, so @${name}/… is reserved for that cell’s names`,
      {
        hint: 'choose another name',
      },
    )
  }

  async history(name: string, asker: Asker): Promise<History | undefined> {
    return this.#historyOf(name, isSetName(this.#cell.tree, name) ? [] : await this.#migration.notesFor(name, asker))
  }

  /** What the migration has yet to convert is listed with the numbers that it will get. */
  #historyOf(name: string, notes: readonly Note[]): History | undefined {
    const { tree } = this.#cell
    const [row, kind] = [nameIn(tree, name), isSetName(tree, name) ? 'set' : 'added'] as const
    const values = unnumberedValues(tree, name).map(([cid, by, time]): Listed => ({ cid, by, time }))
    const newer = [...values, ...notes.toReversed()].map(({ cid, by, time }, at, { length }): Listed => ({
      cid,
      by,
      time,
      number: (row?.last ?? 0) + length - at,
    }))
    if (row === undefined && newer.length === 0) return undefined
    function* versions(from = Number.MAX_SAFE_INTEGER): Generator<Listed, undefined> {
      yield* newer.filter(({ number }) => number! <= from)
      yield* versionsOf(tree, name, from)
    }
    return { name, kind, count: (row?.count ?? 0) + newer.length, keep: row?.keep, wasAdded: row?.wasAdded, versions }
  }

  /** Returns the names in the order of their ids. */
  async page(
    { start = '', after, limit }: { start?: string | undefined; after?: string | undefined; limit: number },
    isVisible: (kind: History['kind'], name: string) => boolean,
    asker: Asker,
  ): Promise<{ found: History[]; next: string | null }> {
    const notes = await this.#migration.allNotes(asker)
    const [{ tree }, afterId] = [this.#cell, after === undefined ? '' : idOf(after)]
    const sources = [
      namesIn(tree, start, after).map(({ name }) => name),
      agreedNames.entries(tree, after && afterId, start).map(([name]) => name),
      [...notes.keys()]
        .filter((name) => name.startsWith(start) && idOf(name) > afterId)
        .sort(byId)
        .values(),
    ]
    const firsts = sources.flatMap((names) => [
      ...names.filter((name) => isVisible(isSetName(tree, name) ? 'set' : 'added', name)).take(limit + 1),
    ])
    const names = [...new Set(firsts)].sort(byId)
    const found = names.slice(0, limit).flatMap((name) => this.#historyOf(name, notes.get(name) ?? []) ?? [])
    return { found, next: names.length > limit ? names[limit - 1]! : null }
  }

  /**
   * @param cells - the other cells, if a path follows the name, because `@CELL/NAME` with a typo looks the same
   * @throws {CodedError} E_NAME_UNKNOWN, with the name that is most like it
   */
  refuse(name: string, cells: readonly string[] = []): never {
    throw unknownName(name, cells, this.nearest(name))
  }

  /** Searches the names with the same beginning, or else the first names in order. */
  nearest(name: string): string | undefined {
    const [{ tree }, asked] = [this.#cell, name.slice(0, 255).toLowerCase()]
    for (const start of [name.slice(0, Math.ceil(name.length / 2)), asked.slice(0, 1), '']) {
      const known = [
        ...agreedNames.keys(tree, start).take(MAX_COMPARED),
        ...namesIn(tree, start)
          .take(MAX_COMPARED)
          .map((row) => row.name),
      ]
      const found = nearestOf(asked, known)
      if (found !== undefined) return found
    }
    return undefined
  }
}

export function unknownName(name: string, cells: readonly string[], nearest?: string): CodedError {
  return new CodedError(
    'E_NAME_UNKNOWN',
    `nothing is called ${name} in this cell${cells.length === 0 ? '' : `, and the other cells are called ${someOf(cells)}`}`,
    nearest === undefined ? { hint: `${kairos('name ls')} lists the names` } : suggestName(nearest),
  )
}

const byId = (one: string, other: string): number => (idOf(one) < idOf(other) ? -1 : 1)

function nearestOf(asked: string, known: Iterable<string>): string | undefined {
  // A name in which most letters differ is no typo.
  const farthest = Math.min(FARTHEST, asked.length - 1, Math.ceil(asked.length / 2))
  let [nearest, least]: [string | undefined, number] = [undefined, farthest + 1]
  for (const name of known) {
    if (Math.abs(name.length - asked.length) >= least) continue
    const distance = editDistance(asked, name.toLowerCase())
    if (distance < least) [nearest, least] = [name, distance]
  }
  return nearest
}
