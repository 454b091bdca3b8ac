import { machineTime } from '../../base/host/wall-clock.ts'
import type { Versions } from './commands.ts'
import { addressOf, ipnsPath, keyIn } from './ipns/address.ts'
import type { IpnsResolver } from './ipns/resolver.ts'
import type { OwnNames } from './own-names.ts'
import { refuseUnknown, type NameProofs } from './proofs.ts'
import { plainName } from '../pins/index.ts'

/** What names stand for: those of this node's cell, `CELL/NAME` of any other, and `/ipns/KEY`. */
export class Resolver {
  readonly #cell: string
  readonly #now: () => number
  readonly #own: OwnNames | undefined
  readonly #proofs: NameProofs
  readonly #ipns: Pick<IpnsResolver, 'path' | 'cid'>

  /**
   * @param cell - name of this node's cell
   * @param own - undefined on a node that takes no part in its agreement, and asks it like any other
   */
  constructor(
    cell: string,
    own: OwnNames | undefined,
    proofs: NameProofs,
    ipns: Pick<IpnsResolver, 'path' | 'cid'>,
    now = machineTime,
  ) {
    this.#now = now
    this.#cell = cell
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

  /** Returns the name with which a path begins, as `called` spells it. */
  nameIn(path: string): string {
    if (ipnsPath(path) !== undefined) return this.called(path)
    const [first = '', second] = trimmed(path)
    const isOfCell = second !== undefined && this.#own?.get(first) === undefined && this.#proofs.isCell(first)
    return this.called(isOfCell ? `${first}/${second}` : first)
  }

  /** The CID that a name stands for, as it is known here or proved by its cell or key; undefined for none. */
  async newest(text: string, signal: AbortSignal): Promise<string | undefined> {
    if (ipnsPath(text) !== undefined) return this.#ipns.cid(text, signal)
    return (await this.#find(...this.parts(text), signal))?.[0][0]
  }

  /**
   * Sees all that the own cell has agreed on before.
   *
   * @param call - its signal is read only for names of others, because a call creates its signal on first use
   * @throws {CodedError} E_NAME_UNKNOWN, E_CELL_UNKNOWN, E_NAME_UNPROVEN
   */
  async read(text: string, call: { readonly signal: AbortSignal }, stale = false): Promise<Versions> {
    const [key] = ipnsPath(text) ?? []
    if (key !== undefined)
      return [[await this.#ipns.cid(text, call.signal, { isFresh: true }), keyIn(key).toString(), this.#now()]]
    const [cell, name] = this.parts(text)
    if (cell === this.#cell && this.#own !== undefined) return this.#own.read(name, stale)
    return (await this.#proofs.find(cell, name, call.signal)) ?? refuseUnknown(cell, name)
  }

  /**
   * As this node has applied it, or as another cell has last attested it.
   *
   * @param text - `@NAME[/path]`, `@CELL/NAME[/path]` or `/ipns/KEY[/path]`; a name of the own cell comes first, so that
   *   no new cell can take its place
   * @returns `CID[/path]`
   */
  async path(text: string, signal: AbortSignal): Promise<string> {
    if (ipnsPath(text) !== undefined) return this.#ipns.path(text, signal)
    const [first = '', ...rest] = trimmed(text)
    const own = await this.#find(this.#cell, first, signal)
    if (own !== undefined) return [own[0][0], ...rest].join('/')
    const [second, ...below] = rest
    if (second === undefined || !this.#proofs.isCell(first))
      return (
        this.#own?.refuse(first, second === undefined ? [] : this.#proofs.otherCells()) ??
        refuseUnknown(this.#cell, first)
      )
    const [[cid]] = (await this.#find(first, second, signal)) ?? refuseUnknown(first, second)
    return [cid, ...below].join('/')
  }

  async #find(cell: string, name: string, signal: AbortSignal): Promise<Versions | undefined> {
    if (cell === this.#cell && this.#own !== undefined) return this.#own.get(name)
    return this.#proofs.find(cell, name, signal)
  }
}

/** Spaces around a pasted name are ignored, but spaces in a path below it are part of a file's name. */
function trimmed(text: string): string[] {
  const [first = '', ...rest] = text.trimStart().slice(1).split('/')
  return [first.trimEnd(), ...rest]
}
