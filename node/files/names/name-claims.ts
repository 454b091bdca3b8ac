import { randomUUID } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { CID } from 'multiformats/cid'
import { MAX_CLAIMS, pinOf, strongestTerms } from '../../../consensus/cell-state/index.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { hasLeftMesh } from '../../mesh/membership/index.ts'
import type { PeriodicTask } from '../../base/host/scheduler.ts'
import type { AttestingState } from '../../mesh/cell/index.ts'
import { isInline } from '../content/index.ts'
import {
  byName,
  claimOf,
  described,
  editClaims,
  Errands,
  isHeldEnough,
  OWNER,
  pinHosting,
  withAtLeast,
  without,
  ClaimEdit,
} from '../pins/index.ts'
import { agreedNames } from './commands.ts'
import { imports } from './ipns/commands.ts'
import { awaitsKeeper, isSharedWith, keepersOf } from './keepers.ts'

/** The other half of a pin's claims stays free for features. The owner's claim stands in for further names. */
const MAX_NAME_CLAIMS = MAX_CLAIMS / 2
const ADOPTED = 'adopted'
const ADOPTED_AT_ONCE = 256

/** A version that a change of a name concerns. `change` is the random id of that change. */
interface Version {
  name: string
  cid: string
  change: string
  /** The cells that are to keep the new version, until the cell has agreed on their copies. */
  keepers?: readonly string[]
}

/**
 * A name claims the content that it points to, and gives up a version once the present one is held, also by its keepers. The node that changes
 * the name sees to both, also after a crash. The claims of a followed name are left to the `Follower`.
 */
export class NameClaims {
  readonly errands: Errands<Version>
  /** Each full node looks once for names that an earlier release has set, so the last one to be upgraded misses none. */
  readonly task: PeriodicTask = {
    name: 'names without a claim',
    everyMs: 2_000,
    isNeeded: () => !this.#hasAdopted,
    run: async (signal) => (this.#hasAdopted = await this.#adoptAll(signal)),
  }
  readonly #node: NodeContext
  readonly #cell: AttestingState
  /** The changes that are under way. Their errands wait, because the name may be about to move. */
  readonly #changing = new Set<string>()
  #hasAdopted = false

  constructor(node: NodeContext, cell: AttestingState) {
    this.#node = node
    this.#cell = cell
    const run = async (version: Version, signal: AbortSignal): Promise<boolean> => {
      if (this.#changing.has(version.change)) return false
      await cell.read()
      return this.#settle(version, signal)
    }
    this.errands = new Errands({
      name: 'claims of names',
      store: node.store('name-claims'),
      scheduler: node.scheduler,
      run,
    })
  }

  /**
   * Runs a change of a name, and resolves when the new value, if there is one, is pinned.
   *
   * @param given - the keepers of the new value; by default those of the old one
   */
  async around<T>(
    name: string,
    cid: string | undefined,
    submit: () => Promise<T>,
    signal: AbortSignal,
    given?: readonly string[],
  ): Promise<T> {
    await this.#cell.read()
    const change = randomUUID()
    const keepers = given ?? keepersOf(this.#cell.tree, name, this.#current(name))
    const former = given ? keepersOf(this.#cell.tree, name, cid).filter((cell) => !given.includes(cell)) : []
    const versions = [...new Set([cid, this.#current(name)])].flatMap((one): Version[] =>
      one ? [{ name, cid: one, change, ...(one === cid && { keepers }) }] : [],
    )
    this.#changing.add(change)
    try {
      await Promise.all(versions.map((version) => this.errands.put(`${name}/${version.cid}`, version)))
      const result = await submit()
      const [first] = versions
      const isDone = first && (await this.#settle(first, signal).catch((error: unknown) => refuseUnpinned(name, error)))
      if (isDone) await this.errands.drop(`${name}/${first.cid}`, first, { sync: false })
      if (former.length > 0) await (await this.#node.load(pinHosting)).place(cid!, { add: [], end: former }, signal)
      return result
    } finally {
      this.#changing.delete(change)
    }
  }

  /** Pins what these names point to, unless that is neither pinned nor stored here: it may have been gone for years. */
  async adopt(names: readonly string[]): Promise<void> {
    const change = randomUUID()
    const adoptOne = async (name: string): Promise<void> => {
      const [cid, edit] = [this.#current(name), new ClaimEdit(this.#cell.tree)]
      if (cid === undefined || claimOf(edit.get(cid), byName(name)) !== undefined) return
      if (edit.get(cid) === undefined && (await this.#node.content.stored(CID.parse(cid))) === undefined) return
      await this.errands.put(`${name}/${cid}`, { name, cid, change })
    }
    await Promise.all(names.map(adoptOne))
  }

  /** @returns false while the cell is away, or has not begun */
  async #adoptAll(signal: AbortSignal): Promise<boolean> {
    const marks = this.#node.store('name-marks')
    if ((await marks.get(ADOPTED)) !== undefined) return true
    if (this.#cell.lacksLeader) return false
    await this.#cell.read()
    const names = agreedNames.keys(this.#cell.tree).toArray()
    for (let at = 0; at < names.length; at += ADOPTED_AT_ONCE) {
      signal.throwIfAborted()
      await this.adopt(names.slice(at, at + ADOPTED_AT_ONCE))
    }
    await marks.put(ADOPTED, Buffer.of(1))
    return true
  }

  /** A CID that holds its content itself has no block to pin. */
  #current(name: string): string | undefined {
    const cid = agreedNames.get(this.#cell.tree, name)?.[0]?.[0]
    return cid === undefined || isInline(CID.parse(cid)) ? undefined : cid
  }

  /** @returns false if the claim must stay until the present version is held */
  async #settle(version: Version, signal: AbortSignal): Promise<boolean> {
    const { name, cid } = version
    const proposer = { cell: this.#cell, self: this.#node.membership.self.peerId }
    const current = this.#current(name)
    if (current !== cid && mayRelease(new ClaimEdit(this.#cell.tree), name, cid)) {
      if (current !== undefined && pinOf(this.#cell.tree, current) === undefined) return false
      if (current !== undefined && !(await this.mayLeave(name, cid, current))) return false
      const status = current && (await this.#node.operations.pins.status(current, { local: false }, signal))
      if (status && !isHeldEnough(status)) return false
      await editClaims(proposer, (edit) => release(edit, name, cid))
    }
    // The name may also have come back to this version while its claim was ended.
    if (this.#current(name) !== cid) return true
    await editClaims(proposer, (edit) => claim(edit, name, cid))
    await this.#wantCopies(version)
    return true
  }

  /** Whether the keepers of an earlier version can do without it. */
  async mayLeave(name: string, earlier: string, present: string): Promise<boolean> {
    // The copies of the present version may not be recorded yet.
    for await (const [key, { keepers }] of this.errands.entries())
      if (key === `${name}/${present}` && keepers?.length) return false
    const hasLeft = (cell: string): boolean => hasLeftMesh(this.#node, cell)
    return !awaitsKeeper(this.#cell.tree, earlier, present, hasLeft)
  }

  async #wantCopies({ name, cid, keepers = [] }: Version): Promise<void> {
    const readers = keepers.filter((cell) => isSharedWith(this.#cell.tree, name, cell))
    if (readers.length === 0) return
    // A copy ends if its content is not pinned, and a followed name gets its claim only some seconds later.
    await editClaims({ cell: this.#cell, self: this.#node.membership.self.peerId }, (edit) => {
      if (edit.follow(name) !== undefined && edit.get(cid) === undefined) edit.aimAt(name, cid)
    })
    await (await this.#node.load(pinHosting)).want(cid, readers)
  }
}

function refuseUnpinned(name: string, error: unknown): never {
  throw new CodedError(codeOf(error), `${name} was changed, but its pin was not updated: ${messageOf(error)}`, {
    hint: 'this node keeps trying to change the pin',
  })
}

/** The name asks for as many copies as the pin has. Somebody outside decides what an imported name points to. */
function claim(edit: ClaimEdit, name: string, cid: string): void {
  if (edit.follow(name) !== undefined || imports.get(edit.tree, name) !== undefined) return
  const before = edit.get(cid)
  if (claimOf(before, byName(name)) !== undefined) return
  const by = (before?.claims.length ?? 0) < MAX_NAME_CLAIMS ? byName(name) : OWNER
  const { expires: _expires, ...terms } = before === undefined ? { expires: undefined } : strongestTerms(before.claims)
  const pin = withAtLeast(before ?? described(undefined, {}, by), by, { ...terms, mode: 'recursive' })
  if (!isDeepStrictEqual(pin, before)) edit.put(cid, pin)
}

function mayRelease(edit: ClaimEdit, name: string, cid: string): boolean {
  const { held, next } = edit.follow(name) ?? {}
  return cid !== held && cid !== next && claimOf(edit.get(cid), byName(name)) !== undefined
}

function release(edit: ClaimEdit, name: string, cid: string): void {
  if (mayRelease(edit, name, cid))
    edit.put(
      cid,
      without(edit.get(cid)!, ({ by }) => by === byName(name)),
    )
}
