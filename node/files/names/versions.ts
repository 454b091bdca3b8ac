import { requestOf, type FeatureRequest, type Terms } from '../../../consensus/cell-state/index.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { KeyedLock } from '../../../protocols/shared/keyed-lock.ts'
import type { Audience } from '../../base/host/audience.ts'
import type { CellState } from '../../mesh/cell/index.ts'
import {
  byAdding,
  ADDING,
  follows,
  newestOfSet,
  parseKeep,
  publishesAll,
  type Addition,
  type Description,
  type VersionOutcome,
} from '../pins/index.ts'
import { otherSource, refuseMistake, termsAgain } from './guards.ts'
import { isSetName, nameIn, newestOf, versionsOf, type Keep, type Name, type Version } from './model.ts'
import { isAgain, MAX_AT_ONCE, nameUpdate, versionAdd, versionsDrop } from './version-commands.ts'

/** One of several concurrent changes of a name wins each round. */
const MAX_ROUNDS = 64
const MAX_SOURCE_CHARS = 256

export type Loose<T> = { [Key in keyof T]?: T[Key] | undefined }

/** What is to become the newest version of a name. */
export interface NextVersion extends Loose<Addition> {
  name: string
  cid: string
  by: string
  claimant?: string | undefined
  /** Undefined for a CID that holds its content itself. */
  terms: Terms | undefined
  description?: Description | undefined
  /** A version that is brought over from elsewhere has a time already, and perhaps a number. */
  past?: { time: number; number?: number | undefined }
  set?: { audience?: Audience | undefined; keepers?: readonly string[] | undefined }
  /** The caller may not learn where the earlier version came from. */
  hidesSource?: boolean
  /** It sees the state on which the version is planned, and throws to refuse it. */
  vet?: () => void
  /** Nothing is proposed if it returns false for that state. */
  isWanted?: () => boolean
}

/** Leaves out what is undefined, which cannot be encoded. */
export const defined = <T>(value: object): T => JSON.parse(JSON.stringify(value)) as T

/** Proposes the changes of names. Each is planned on the state as this node has applied it, and again after a conflict. */
export class Versions {
  readonly #cell: CellState
  readonly #nameOf: (peerId: string) => string
  readonly #turns = new KeyedLock()

  constructor(cell: CellState, nameOf: (peerId: string) => string) {
    this.#cell = cell
    this.#nameOf = nameOf
  }

  /**
   * @param plan - returns undefined if nothing is to be done
   * @returns whether a command was agreed on
   */
  change(name: string, plan: (row: Name | undefined) => FeatureRequest | undefined): Promise<boolean> {
    return this.#turns.run(name, undefined, async () => {
      for (let round = 1; ; round++) {
        let request: FeatureRequest | undefined
        try {
          request = plan(nameIn(this.#cell.tree, name))
          if (request !== undefined) await this.#cell.submit(request)
          return request !== undefined
        } catch (error) {
          // A refusal counts only once it is made on a current state.
          const isFinal = request === undefined ? round > 1 : codeOf(error) !== 'E_NAME_CHANGED'
          if (isFinal || round === MAX_ROUNDS) throw error
        }
        await this.#cell.read()
      }
    })
  }

  /** @throws {CodedError} E_NAME_GUARDED, E_MEMBER_OUTDATED, and what `vet` throws */
  async add(next: NextVersion): Promise<VersionOutcome> {
    const { name, cid, by, claimant, bytes, files, description, past } = next
    const keep = next.keep === undefined ? undefined : parseKeep(next.keep)
    const source =
      next.source === undefined ? undefined : { node: by, path: next.source.slice(-MAX_SOURCE_CHARS).toWellFormed() }
    let outcome!: VersionOutcome
    await this.change(name, (row) => {
      const { tree } = this.#cell
      next.vet?.()
      if (next.isWanted?.() === false) return undefined
      const [newest, before] = [newestOf(tree, name), otherSource(row, source)]
      const was = isSetName(tree, name) ? newestOfSet(tree, name)! : null
      const place = before && `${before.path}${before.node === by ? '' : ` on ${this.#nameOf(before.node)}`}`
      const cameFrom = place && next.hidesSource ? 'another place' : place
      const current = was === null || was === newest?.cid ? newest : { cid: was }
      if (past === undefined)
        refuseMistake(tree, current, { ...next, keep, cameFrom, shares: Boolean(next.set?.audience?.length) })
      const same = current === newest && isAgain(newest, { cid, ...past }) ? newest : undefined
      const terms = same?.terms && next.terms ? termsAgain(same.terms, next.terms, before === undefined) : next.terms
      const number = same?.number ?? Math.max((row?.last ?? 0) + 1, past?.number ?? 0)
      outcome = { name, number, isNew: same === undefined, ...(cameFrom && !same && { cameFrom }) }
      // A pin that follows the name gives up the version that the name leaves, unless the name has a rule of its own.
      const dropsPrevious =
        follows.get(tree, name) !== undefined && keep === undefined && row?.keep === undefined && newest?.isSet
          ? true
          : undefined
      const set = next.set && { ...next.set, was, dropsPrevious, isPublic: publishesAll(tree, `@${name}`) }
      const ends = [ADDING, ...(set ? [byAdding(name)] : [])]
      const version = { cid, by, claimant, bytes, files, terms, ...past }
      return requestOf(
        versionAdd,
        defined({ name, seen: row?.revision ?? 0, version, description, ends, source, keep, set }),
      )
    })
    return outcome
  }

  /**
   * Drops versions, some at a time.
   *
   * @param choose - returns those that are still to go; it is asked again before each command
   * @returns how many it has dropped
   */
  async drop(name: string, choose: (row: Name) => Iterable<Pick<Version, 'number'>>): Promise<number> {
    for (let count = 0; ;) {
      let numbers: number[] = []
      await this.change(name, (row) => {
        numbers =
          row === undefined
            ? []
            : Iterator.from(choose(row))
                .take(MAX_AT_ONCE)
                .map(({ number }) => number)
                .toArray()
        return numbers.length === 0 ? undefined : requestOf(versionsDrop, { name, seen: row!.revision, numbers })
      })
      if (numbers.length === 0) return count
      count += numbers.length
    }
  }

  /**
   * Removes a name. Its newest version goes last, so that the name means the same for as long as it exists.
   *
   * @param vet - throws unless the name may still be removed
   */
  async remove(name: string, vet: () => void): Promise<void> {
    const all = (): Generator<Version> => versionsOf(this.#cell.tree, name)
    await this.drop(name, ({ count }) => (vet(), count > MAX_AT_ONCE ? all().drop(1) : []))
    await this.change(name, (row) => {
      vet()
      const removes = isSetName(this.#cell.tree, name) ? newestOfSet(this.#cell.tree, name) : undefined
      const numbers = Array.from(all(), ({ number }) => number)
      return requestOf(versionsDrop, defined({ name, seen: row?.revision ?? 0, numbers, removes }))
    })
  }

  /** @param keep - null keeps all versions */
  async setKeep(name: string, keep: Keep | null, vet: () => void): Promise<void> {
    await this.change(name, (row) => {
      vet()
      if (row !== undefined) return requestOf(nameUpdate, { name, seen: row.revision, keep, dueAt: 0 })
      throw new CodedError('E_INVALID_INPUT', `${name} has no numbered versions, so it takes no rule for them`, {
        hint: 'a model and an imported name have rules of their own',
      })
    })
  }

  /** Gives versions other copies or another expiry. @param wanted - returns the same terms if they stay */
  async setTerms(name: string, numbers: readonly number[], wanted: (terms: Terms) => Terms): Promise<void> {
    for (let at = 0; at < numbers.length; at += MAX_AT_ONCE)
      await this.change(name, (row) => {
        const terms = numbers.slice(at, at + MAX_AT_ONCE).flatMap((number): [number, Terms][] => {
          const before = versionsOf(this.#cell.tree, name, number).next().value
          const after = before?.number === number && before.terms !== undefined && wanted(before.terms)
          return after && JSON.stringify(after) !== JSON.stringify(before.terms) ? [[number, after]] : []
        })
        if (terms.length === 0) return undefined
        // A version that no longer expires counts for the rule of the name.
        return requestOf(nameUpdate, { name, seen: row!.revision, terms, ...(row!.keep && { dueAt: 0 }) })
      })
  }
}
