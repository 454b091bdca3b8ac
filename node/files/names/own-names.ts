import { get, requestOf } from '../../../consensus/cell-state/index.ts'
import { CodedError, codeOf, messageOf, suggestName } from '../../../protocols/shared/errors.ts'
import type { CellState } from '../../mesh/cell/index.ts'
import { setShare } from '../../mesh/shares/index.ts'
import { PRIVATE, type Audience } from '../../base/host/audience.ts'
import { someOf } from '../../base/cli/text.ts'
import { editDistance } from '../../base/config/keys.ts'
import { editClaims, pinCidOfText, timeOf, follows } from '../pins/index.ts'
import { nameRemove, agreedNames, nameSet, type Version, type Versions } from './commands.ts'
import type { NameExportRow, NameImportDocument } from './schemas.ts'
import { KIND } from './sharing.ts'

/** At most this many names are compared with an unknown one, to bound the work of a suggestion. */
const MAX_COMPARED = 1_000
/** The edit distance beyond which a name is not suggested. */
const FARTHEST = 3

/** The names that the cell of this node agrees on. */
export class OwnNames {
  readonly #cell: CellState
  readonly #self: string
  /** Names are read far more often than they change, so a record is decoded once for as long as it is in memory. */
  readonly #decoded = new WeakMap<Uint8Array, readonly Version[]>()
  readonly #nameOf: (peerId: string) => string
  readonly #isCell: (name: string) => boolean

  /**
   * @param nameOf - returns a node's display name
   * @param isCell - whether a cell of the mesh has this name
   */
  constructor(cell: CellState, self: string, nameOf: (peerId: string) => string, isCell: (name: string) => boolean) {
    this.#cell = cell
    this.#self = self
    this.#nameOf = nameOf
    this.#isCell = isCell
  }

  /** @throws {CodedError} E_INVALID_INPUT where `@alpha/site` could mean two things */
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

  /** As it was applied here: no other node is asked. */
  get(name: string): Versions | undefined {
    const { tree } = this.#cell
    const record = get(tree, agreedNames.keyOf(name))
    if (record !== undefined && !this.#decoded.has(record)) this.#decoded.set(record, agreedNames.get(tree, name)!)
    return record && (this.#decoded.get(record) as Versions | undefined)
  }

  /** After all that was agreed before, unless `stale`. @throws {CodedError} E_NAME_UNKNOWN, E_NO_QUORUM */
  async read(name: string, stale = false): Promise<Versions> {
    if (!stale) await this.#cell.read()
    return this.get(name) ?? this.refuse(name)
  }

  async page(
    { start, after, limit, stale }: { start?: string; after?: string; limit: number; stale?: boolean },
    isVisible = (_name: string) => true,
  ) {
    if (stale !== true) await this.#cell.read()
    const found = [
      ...this.#rows(after, start)
        .filter(([name]) => isVisible(name))
        .take(limit + 1),
    ]
    return found.length > limit ? { found: found.slice(0, limit), next: found[limit - 1]![0] } : { found, next: null }
  }

  /** One page as it was applied here. What a peer asks is brought into bounds. */
  newest({ limit, after }: { limit?: unknown; after?: unknown }, isVisible = (_name: string) => true) {
    const most = Math.min(Math.max(1, Math.trunc(Number(limit ?? 100)) || 1), 1000)
    return this.#rows(typeof after === 'string' ? after : undefined)
      .filter(([name]) => isVisible(name))
      .take(most)
  }

  #rows(after?: string, start?: string) {
    return agreedNames
      .entries(this.#cell.tree, after, start)
      .map(([name, [newest]]): [name: string, newest: Version] => [name, newest!])
  }

  /**
   * The caller has read the cell's state.
   *
   * @param was - what it must stand for now, null for nothing; unless told what it stands for at the call, so that of
   *   two who change it at once one is refused
   * @returns what it stood for before
   * @throws {CodedError} E_NAME_CHANGED, with what stands there
   */
  async set(name: string, cid: string, was?: string | null, by = this.#self): Promise<string | null> {
    const expected = was === undefined ? (this.get(name)?.[0][0] ?? null) : was
    if (this.get(name) === undefined) await this.share(name, PRIVATE)
    await this.#submit(name, requestOf(nameSet, { name, cid, by, was: expected }))
    return expected
  }

  /** @returns what it stood for */
  async remove(name: string, was?: string): Promise<Version> {
    const [newest] = await this.read(name)
    await this.#submit(name, requestOf(nameRemove, { name, was: was ?? newest[0] }))
    await this.share(name, PRIVATE)
    return newest
  }

  /** A crash can leave the share of a removed name behind, so whoever creates a name ends such a share first. */
  share(name: string, audience: Audience): Promise<void> {
    return setShare(this.#cell, { kind: KIND, name, audience })
  }

  async *export(stale = false): AsyncGenerator<NameExportRow> {
    if (!stale) await this.#cell.read()
    for (const [name, versions] of agreedNames.entries(this.#cell.tree))
      yield { type: 'name', name, versions: versions.map(([cid, by, time]) => ({ cid, by, time: timeOf(time) })) }
  }

  async import(rows: readonly NameExportRow[]): Promise<NameImportDocument> {
    await this.#cell.read()
    const outcomes = await Promise.all(rows.map((row) => this.#importOne(row)))
    const refused = outcomes.flatMap((outcome) => outcome.refused ?? [])
    const replaced = outcomes.flatMap((outcome) => outcome.replaced ?? [])
    return { imported: rows.length - refused.length, refused, ...(replaced.length > 0 && { replaced }) }
  }

  async #importOne({ name, versions }: NameExportRow): Promise<Partial<NameImportDocument>> {
    const past = versions.map(({ cid, by, time }): Version => [pinCidOfText(cid), by, Date.parse(time)])
    try {
      this.checkNew(name)
      const [[cid, , time], before] = [past[0]!, this.get(name)?.[0]]
      const isReplaced = before !== undefined && before[0] !== cid
      const goesBack = isReplaced && time <= before[2] && follows.get(this.#cell.tree, name) !== undefined
      if (before === undefined) await this.share(name, PRIVATE)
      if (goesBack) await this.#keepFollowed(name)
      await this.#cell.submit(requestOf(nameSet, { name, cid, by: this.#self, past }))
      if (!isReplaced) return {}
      const kept = goesBack ? '; the newer version stays pinned for the owner' : ''
      return { replaced: [{ name, message: `it stood for ${before[0]}, and now stands for ${cid}${kept}` }] }
    } catch (error) {
      return { refused: [{ name, code: codeOf(error), message: messageOf(error) }] }
    }
  }

  /** An old export moves a name back. The pin that follows the name would then give up the newer content. */
  #keepFollowed(name: string): Promise<void> {
    return editClaims({ cell: this.#cell, self: this.#self }, (edit) => {
      const { held, next } = edit.follow(name) ?? {}
      for (const cid of [held, next]) if (typeof cid === 'string') edit.keepForOwner(name, cid)
    })
  }

  async #submit(name: string, request: ReturnType<typeof requestOf>): Promise<void> {
    try {
      await this.#cell.submit(request)
    } catch (error) {
      if (codeOf(error) !== 'E_NAME_CHANGED') throw error
      throw this.#changed(name)
    }
  }

  #changed(name: string): CodedError {
    const now = this.get(name)
    if (now === undefined)
      return new CodedError('E_NAME_CHANGED', `nothing is called ${name} now; nothing was changed`, {
        hint: 'to create it as a new name, use --was none',
      })
    const [[cid, by, time]] = now
    const set = `set by ${this.#nameOf(by)} at ${timeOf(time)}`
    return new CodedError('E_NAME_CHANGED', `${name} is ${cid}, ${set}; nothing was changed`, {
      hint: `check the current value; to overwrite it, use --was ${cid}`,
    })
  }

  /**
   * @param cells - the other cells, if a path follows the name, because `@CELL/NAME` with a typo looks the same
   * @throws {CodedError} E_NAME_UNKNOWN, with the name that is most like it
   */
  refuse(name: string, cells: readonly string[] = []): never {
    const nearest = this.#nearest(name.toLowerCase())
    throw new CodedError(
      'E_NAME_UNKNOWN',
      `nothing is called ${name} in this cell${cells.length === 0 ? '' : `, and the other cells are called ${someOf(cells)}`}`,
      nearest === undefined ? { hint: '`kairos name ls` lists the names' } : suggestName(nearest),
    )
  }

  /** Searches the names with the same beginning, or else the first names in order. */
  #nearest(asked: string): string | undefined {
    for (const start of [asked.slice(0, Math.ceil(asked.length / 2)), asked.slice(0, 1), '']) {
      const found = nearestOf(asked, agreedNames.keys(this.#cell.tree, start).take(MAX_COMPARED))
      if (found !== undefined) return found
    }
    return undefined
  }
}

function nearestOf(asked: string, known: Iterable<string>): string | undefined {
  let [nearest, least]: [string | undefined, number] = [undefined, Math.min(FARTHEST, asked.length - 1) + 1]
  for (const name of known) {
    if (Math.abs(name.length - asked.length) >= least) continue
    const distance = editDistance(asked, name)
    if (distance < least) [nearest, least] = [name, distance]
  }
  return nearest
}
