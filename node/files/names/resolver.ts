import { pinOf } from '../../../consensus/cell-state/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { contentPath, isNamed } from '../../../protocols/shared/content-path.ts'
import { CodedError, codeOf, suggestName } from '../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Asker } from '../../base/http/caller.ts'
import { callCell } from '../../mesh/calls/index.ts'
import { isOutOfMesh } from '../../mesh/cell/index.ts'
import { hasLeftMesh } from '../../mesh/membership/index.ts'
import {
  follows,
  newestOfSet,
  notesIn,
  plainName,
  untilUpdated,
  type HistoryPage,
  type Resolved,
  type VersionRow,
} from '../pins/index.ts'
import { Finder, labelled, type Question } from './finder.ts'
import {
  demandAsSpelt,
  demandToRead,
  historyOf,
  mayRead,
  pageOf,
  visibleTo,
  type Choice,
  type History,
} from './history.ts'
import { addressOf, ipnsPath, keyIn } from './ipns/address.ts'
import type { IpnsResolver } from './ipns/resolver.ts'
import { isSetName } from './model.ts'
import type { OwnNames } from './own-names.ts'
import { askHistory } from './peer-routes.ts'
import { refuseUnknown, type NameProofs } from './proofs.ts'
import { isExplicit, segmentsOf, usualName, withoutStep } from './spelling.ts'

type Paging = {
  limit: number
  before?: number | undefined
  stale?: boolean | undefined
  copies?: boolean | undefined
} & Partial<Choice>

/** What names stand for: those of this node's cell, `@CELL/NAME` of any other, and `/ipns/KEY`. */
export class Resolver {
  readonly finder: Finder
  readonly #node: NodeContext
  readonly #cell: string
  readonly #own: OwnNames | undefined
  readonly #proofs: NameProofs
  readonly #ipns: Pick<IpnsResolver, 'path' | 'cid'>

  /** @param own - undefined on a node that takes no part in its cell's agreement */
  constructor(
    node: NodeContext,
    own: OwnNames | undefined,
    proofs: NameProofs,
    ipns: Pick<IpnsResolver, 'path' | 'cid'>,
  ) {
    this.finder = new Finder(node, own, proofs)
    this.#node = node
    this.#cell = node.membership.self.cell
    this.#own = own
    this.#proofs = proofs
    this.#ipns = ipns
  }

  /** @returns the cell and the name in it */
  parts(text: string): [cell: string, name: string] {
    const [first = '', ...rest] = plainName(text).split('/')
    return rest.length === 0 ? [this.#cell, first] : [first, rest.join('/')]
  }

  /** How a name is called in this cell: `NAME`, `CELL/NAME` of another, or `ipns/KEY`. */
  called(text: string): string {
    const [key] = ipnsPath(text) ?? []
    if (key !== undefined) return `ipns/${addressOf(keyIn(key))}`
    const [cell, name] = this.parts(text)
    return cell === this.#cell ? name : `${cell}/${name}`
  }

  /** Returns the name with which a path begins, as `called` spells it. Call it only on a full node. */
  nameIn(path: string): string {
    if (ipnsPath(path) !== undefined) return this.called(path)
    const [first, second] = segmentsOf(path)
    const isOfCell =
      isExplicit(path) &&
      second !== undefined &&
      !isSetName(this.#node.cellState!.tree, first) &&
      this.#proofs.isCell(first)
    return withoutStep(isOfCell ? this.called(`${first}/${second}`) : first).name
  }

  /** The CID that a set name stands for, as it is known here or proved by its cell or key; undefined for none. */
  async newest(text: string, asker: Asker): Promise<string | undefined> {
    if (ipnsPath(text) !== undefined) return this.#ipns.cid(text, asker)
    const [cell, name] = this.parts(text)
    if (cell === this.#cell) return newestOfSet(this.#node.cellState!.tree, name)
    return (await this.#proofs.find(cell, name, asker))?.[0][0]
  }

  /**
   * Resolves `[@]NAME[~N][/path]`, `@CELL/NAME[~N][/path]` or `/ipns/KEY[/path]`. A set name of the own cell comes before
   * a cell, so that no new cell can take its place.
   *
   * @throws {CodedError} E_NAME_UNKNOWN, E_CID_INVALID, E_VERSION_UNKNOWN, E_NAME_UNPROVEN, E_NO_QUORUM, E_FORBIDDEN
   */
  async resolve(question: Question): Promise<Resolved> {
    const { text, at, caller, signal } = question
    const found = await this.#find(question)
    if (found === undefined) {
      demandAsSpelt(caller, text)
      signal.throwIfAborted()
      return this.#refuse(text)
    }
    if (at === undefined || found.name !== undefined) return found
    throw new CodedError('E_INVALID_INPUT', `${text} is no name with versions, so --at does not apply`, {
      hint: `${kairos('name ls')} lists the names`,
    })
  }

  async #find(question: Question): Promise<Resolved | undefined> {
    const { text, at, caller, signal } = question
    const path = isNamed(text) ? undefined : contentPath(text)
    if (path !== undefined) return { path, kind: 'pin' }
    if (ipnsPath(text) !== undefined) {
      demandToRead(caller, 'foreign', plainName(text.trim()))
      return { path: await this.#ipns.path(text, signal), kind: 'foreign' }
    }
    const [own, [cell, second, ...below]] = [await this.finder.find(question), segmentsOf(text)]
    if (own !== undefined || !isExplicit(text) || second === undefined) return own
    if (!this.#proofs.isCell(cell)) return this.#lastOfLeft(question)
    if (cell === this.#cell) return this.finder.find({ ...question, text: `@${[second, ...below].join('/')}` })
    const { name, back } = withoutStep(second)
    demandToRead(caller, 'foreign', `${cell}/${name}`)
    const choice = back > 0 || at !== undefined ? { limit: 1, back, at } : undefined
    const kept = question.stale && !choice ? await this.#lastKept(`${cell}/${name}`, question) : undefined
    try {
      const { cid, number } = (await this.#ofOtherCell(cell, name, choice, question, kept?.at)).versions[0]!
      return {
        path: [cid, ...below].join('/'),
        kind: 'foreign',
        name: `${cell}/${name}`,
        ...(number !== undefined && { number }),
      }
    } catch (error) {
      if (choice) throw error
      if (kept && codeOf(error) === 'E_NAME_UNPROVEN') return { path: [kept.cid, ...below].join('/'), kind: 'foreign' }
      const pinned = await labelled(text.trim(), this.#node.operations.pins, question).catch(() => undefined)
      return pinned ?? (await this.#lastOfLeft(question)) ?? Promise.reject(error as Error)
    }
  }

  #refuse(text: string): never {
    const [first, second] = segmentsOf(text)
    const { name } = withoutStep(first)
    if (isExplicit(text))
      return (
        this.#own?.refuse(name, second === undefined ? [] : this.#proofs.otherCells()) ??
        refuseUnknown(this.#cell, name)
      )
    const nearest =
      second !== undefined && this.#proofs.isCell(first) ? `@${text}` : name.trim() && this.#own?.nearest(name)
    const isWitness = this.#node.membership.self.role === 'witness'
    const why = isWitness ? 'a witness cannot know whether its cell has that name' : 'nothing has that name'
    const hint = isWitness
      ? 'give the CID, or ask a full or light node'
      : `give CID, CID/path or a name; ${kairos('name ls')} and ${kairos('pin ls')} list them`
    throw new CodedError(
      'E_CID_INVALID',
      `"${text.trim().slice(0, 255)}" is not a CID, and ${why}`,
      nearest ? suggestName(nearest) : { hint },
    )
  }

  /**
   * Returns a page of the versions of `NAME`, `CELL/NAME` or `/ipns/KEY`. It sees all that the own cell has agreed on before.
   *
   * @throws {CodedError} E_NAME_UNKNOWN, E_CELL_UNKNOWN, E_NAME_UNPROVEN, E_FORBIDDEN
   */
  async history(text: string, paging: Paging, asker: Asker): Promise<HistoryPage> {
    const { caller } = asker
    const [key] = ipnsPath(text) ?? []
    if (key !== undefined) {
      demandToRead(caller, 'foreign', plainName(text))
      const cid = await this.#ipns.cid(text, asker, { isFresh: true })
      return pageOf(
        historyOf(plainName(text), 'set', [{ cid, by: keyIn(key).toString(), time: this.#node.clock.now() }]),
        paging,
      )
    }
    const [cell, name] = this.parts(text)
    const isOfOther = cell !== this.#cell && this.#proofs.isCell(cell)
    const spellings = isOfOther
      ? []
      : new Set([plainName(text), text, ...(cell === this.#cell ? [name] : [])].map(usualName))
    for (const spelt of spellings)
      for (const { name: one, back } of [
        { name: spelt, back: 0 },
        ...(withoutStep(spelt).back > 0 ? [withoutStep(spelt)] : []),
      ]) {
        const page = await this.ofOwnCell(one, { ...paging, ...(back > 0 && { back }) }, asker)
        if (page !== undefined) return page
      }
    demandToRead(caller, isOfOther || !mayRead(caller, 'added', '') ? 'set' : 'added', plainName(text))
    if (cell === this.#cell) return this.#own?.refuse(name) ?? refuseUnknown(cell, name)
    const { name: foreign, back } = withoutStep(name)
    return this.#ofOtherCell(cell, foreign, { ...paging, ...(back > 0 && { back }) }, asker)
  }

  /** @returns undefined if the cell has no such name, or an added one that the caller may not see */
  async ofOwnCell(name: string, { stale = false, ...paging }: Paging, asker: Asker): Promise<HistoryPage | undefined> {
    const { operations, cellState, membership } = this.#node
    const { caller } = asker
    const isShown = ({ kind }: Pick<History, 'kind'>): boolean => (
      kind === 'set' && demandToRead(caller, kind, name),
      mayRead(caller, kind, name)
    )
    const shown = async (history: History | undefined): Promise<HistoryPage | undefined> => {
      const page = history && isShown(history) ? pageOf(visibleTo(caller, history), paging) : undefined
      if (page === undefined || !paging.copies) return page
      const { withTotals } = await import('./shared-names.ts')
      return { ...page, versions: await withTotals(this.#node, page.versions, asker.signal) }
    }
    if (this.#own !== undefined) {
      if (!stale) await cellState!.read()
      return shown(await this.#own.history(name, asker))
    }
    const { signal } = asker
    const isLight = membership.self.role === 'light'
    const withoutState = async (asksProof: boolean) =>
      shown(await this.finder.withoutState(name, operations.pins, asker, asksProof))
    if (!isLight) return (await withoutState(false)) ?? withoutState(true)
    const ask = async (): Promise<HistoryPage | undefined> => {
      const page = await callCell(
        this.#node,
        askHistory,
        JSON.parse(JSON.stringify({ name, stale, ...paging, withoutAdded: !mayRead(caller, 'added', name) })) as never,
        { signal },
      )
      return page !== null && isShown(page) ? page : undefined
    }
    return untilUpdated(ask(), () => withoutState(true))
  }

  /**
   * The newest version comes with a proof. The earlier ones are as a member of that cell tells them.
   *
   * @param paging - undefined asks only for the newest
   */
  async #ofOtherCell(
    cell: string,
    name: string,
    paging: Paging | undefined,
    asker: Asker,
    keptAt?: number,
  ): Promise<HistoryPage> {
    const values = (await this.#proofs.find(cell, name, asker, keptAt)) ?? refuseUnknown(cell, name)
    const proved = historyOf(
      `${cell}/${name}`,
      'set',
      values.map(([cid, by, time]) => ({ cid, by, time })),
    )
    if (paging === undefined) return pageOf(proved, { limit: 1 })
    const { stale: _, copies: _copies, ...wanted } = paging
    const params = JSON.parse(
      JSON.stringify({ name, ...wanted, proved: { cid: values[0][0], time: values[0][2] } }),
    ) as never
    const told = await untilUpdated(
      callCell(this.#node, askHistory, params, { cell, signal: asker.signal }),
      async () => null,
    )
    return told !== null && agreesWith(told, pageOf(proved, { limit: 1 }).versions[0]!, paging)
      ? { ...told, name: proved.name }
      : pageOf(proved, paging)
  }

  /** Nobody proves a name once its cell or this one has left, but this cell may have kept or followed it. */
  async #lastOfLeft(question: Question): Promise<Resolved | undefined> {
    const { text, stale, caller } = question
    const [cell, name, ...below] = segmentsOf(text)
    const isOutside = this.#proofs.isCell(cell) && isOutOfMesh(this.#node)
    if (!isOutside && !hasLeftMesh(this.#node, cell)) return undefined
    demandToRead(caller, 'foreign', `${cell}/${name}`)
    const cid = (await this.#lastKept(`${cell}/${name}`, question))?.cid
    const who = isOutside ? `this cell, ${this.#cell},` : `the cell ${cell}`
    const message = `${who} has left the mesh, so ${name} gets no new versions`
    if (cid === undefined) {
      if (!isOutside) return undefined
      throw new CodedError('E_NAME_UNPROVEN', message, {
        hint: `this node knows no kept version of it; if ${kairos('pin ls')} lists one, ${kairos(`name set ${name} CID`)} continues it under a name of this cell. ${kairos('doctor')} says how to return`,
      })
    }
    if (stale) return { path: [cid, ...below].join('/'), kind: 'foreign' }
    throw new CodedError('E_NAME_UNPROVEN', message, {
      hint: `--stale reads the last version that this cell has, and ${kairos(`name set ${name} ${cid}`)} continues it under a name of this cell`,
    })
  }

  /**
   * A cell that keeps the copies of `CELL/NAME` can read the last one while that cell is away. A host is told the time of
   * each version, and a follower had the newest one when it pinned it. A mere label proves nothing, so it comes last.
   */
  async #lastKept(called: string, asker: Asker): Promise<{ cid: string; at: number } | undefined> {
    const name = `@${called}`
    const tree = this.#node.cellState?.tree
    const follow = tree && follows.get(tree, called)
    const found = await this.#node.operations.pins
      .list({ name }, { limit: 1000, order: 'name' }, asker)
      .catch(() => ({ pins: [] }))
    const kept = found.pins
      .filter((pin) => pin.name === name && pin.cid !== follow?.next)
      .map((pin) => ({ cid: pin.cid, at: new Map(notesIn(pin)).get(name) ?? 0 }))
    if (follow) kept.unshift({ cid: follow.held, at: pinOf(tree, follow.held)?.created ?? 0 })
    return kept.sort((a, b) => b.at - a.at)[0]
  }
}

/** One member's word must not replace the proved version. */
function agreesWith({ versions }: HistoryPage, newest: VersionRow, { before, back = 0, at }: Paging): boolean {
  const isNewest = ({ cid, by, time }: VersionRow): boolean =>
    cid === newest.cid && by === newest.by && time === newest.time
  const isAtNewest = at === undefined || (!/^\d+$/.test(at) && Date.parse(at) >= Date.parse(newest.time))
  return before !== undefined || back > 0 || !isAtNewest || (versions[0] !== undefined && isNewest(versions[0]))
}
