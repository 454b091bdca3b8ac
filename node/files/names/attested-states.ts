import { once, setMaxListeners } from 'node:events'
import { proofOf, root, sharedAt, type Mark, type Provable } from '../../../consensus/cell-state/index.ts'
import { equalBytes } from '../../../consensus/light/bytes.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { includesCell } from '../../base/host/audience.ts'
import { audienceOf } from '../../mesh/shares/index.ts'
import { nameIn, versionsOf } from './model.ts'
import { KIND } from './sharing.ts'
import { provableAt, requireSalted, type AttestingState } from '../../mesh/cell/index.ts'
import { type Values } from './commands.ts'
import { agreedNames } from '../pins/index.ts'

/** A requester may be some epochs behind. States share unchanged parts, but each takes some MB if the cell writes much. */
const KEPT = 6
/** The cell gets this long to sign a change of a name. After that, the version before is no longer proved as current. */
const ATTESTING_MS = 30_000

/** The first change after a proved version is looked for among this many versions. */
const MAX_COMPARED = 256

/** The states that this node's cell has attested of late: other cells know their roots. */
export class AttestedStates {
  readonly #cell: AttestingState
  readonly #onChain: () => number | undefined
  readonly #news = new EventTarget()
  #kept: Mark[] = []
  #keptAt = -Infinity
  /** When shared data first changed after a state. */
  readonly #outdatedAt = new WeakMap<Mark, number>()

  /** @param onChain - returns the index of the state that the chain has, which stays however many follow it */
  constructor(cell: AttestingState, onChain: () => number | undefined) {
    this.#cell = cell
    this.#onChain = onChain
    setMaxListeners(0, this.#news)
  }

  /** @returns a function that stops it */
  start(): () => void {
    this.#keep()
    return this.#cell.subscribe(
      (keys) => {
        if (keys.includes('meta/attested')) this.#keep()
        if (keys.includes('meta/attested') || keys.includes('meta/shared')) this.#noteOutdated()
      },
      () => undefined,
    )
  }

  #keep(): void {
    const { attested } = this.#cell
    if (attested === undefined || this.#kept.at(-1)?.index === attested.index) return
    const [all, onChain] = [[...this.#kept, attested], this.#onChain()]
    this.#kept = all.filter(({ index }, at) => at >= all.length - KEPT || index === onChain)
    this.#keptAt = performance.now()
    this.#news.dispatchEvent(new Event('kept'))
  }

  #noteOutdated(): void {
    const { changedAt } = this
    for (const mark of this.#kept) if (mark.index < changedAt) this.#outdatedAt.getOrInsert(mark, performance.now())
  }

  /** Whether the cell has had its time to sign a newer state than this one. */
  async isOverdue(attested: Uint8Array): Promise<boolean> {
    return performance.now() - (this.#outdatedAt.get((await this.#find(attested)).mark) ?? Infinity) > ATTESTING_MS
  }

  get newest(): Mark | undefined {
    return this.#kept.at(-1)
  }

  /** How long ago this node got the newest state. */
  get ageMs(): number {
    return performance.now() - this.#keptAt
  }

  at(index: number): Mark | undefined {
    return this.#kept.find((mark) => mark.index === index)
  }

  /** Resolves when the newest state has at least this index, or when the signal aborts. */
  async reach(index: number, signal: AbortSignal): Promise<void> {
    // A member that has restarted after the entry will not apply it again.
    const isComing = (): boolean => this.#cell.applied < index || (this.#cell.newestAttested?.index ?? -1) >= index
    while ((this.newest?.index ?? -1) < index && isComing() && !signal.aborted)
      await once(this.#news, 'kept', { signal }).catch(() => undefined)
  }

  /** @returns the entry of the cell's log that an attestation must have reached to show what the names stand for now */
  get changedAt(): number {
    return sharedAt(this.#cell.tree)
  }

  /** Tells whether a name still has the version that a proof shows. */
  isCurrent(name: string, proved: Values | undefined): boolean {
    return agreedNames.get(this.#cell.tree, name)?.[0]?.join() === proved?.[0].join()
  }

  /** Whether an attested state has a version of the name from before the share with a cell began. */
  async isBeforeShare(name: string, attested: Uint8Array, cell: string): Promise<boolean> {
    const [{ state }, { tree }] = [await this.#find(attested), this.#cell]
    if (nameIn(tree, name) === undefined || includesCell(audienceOf(state, KIND, name), cell)) return false
    return agreedNames.get(state, name)?.join() !== agreedNames.get(tree, name)?.join()
  }

  /** @throws {CodedError} E_NO_QUORUM, E_NAME_UNPROVEN if the version in that state may have been outdated for long */
  async requireRecent(name: string, attested: Uint8Array, now: number): Promise<void> {
    await this.#cell.requireCurrent()
    const proved = agreedNames.get((await this.#find(attested)).state, name) as Values | undefined
    if (this.isCurrent(name, proved)) return
    const times = [
      ...(agreedNames.get(this.#cell.tree, name)?.map(([, , time]) => time) ?? []),
      ...versionsOf(this.#cell.tree, name)
        .filter(({ isSet }) => isSet)
        .map(({ time }) => time)
        .take(MAX_COMPARED),
    ]
    const changedAt = Math.min(...times.filter((time) => time > (proved?.[0][2] ?? 0)))
    if (changedAt === Infinity || now - changedAt > ATTESTING_MS)
      throw new CodedError(
        'E_NAME_UNPROVEN',
        `${name} has changed, and no majority of the cell has signed the change yet`,
      )
  }

  /**
   * @param attested - the root, 36 bytes
   * @param isHidden - the asker may not read the entry, so it gets the blocks of an entry that is not there
   * @returns the blocks that prove an entry of the state
   * @throws {CodedError} E_NAME_UNPROVEN
   */
  async proveEntry(key: string, attested: Uint8Array, isHidden = false): Promise<Uint8Array[]> {
    const provable = await this.#find(attested)
    await requireSalted(this.#cell, provable)
    return proofOf(provable, key, { isHidden })
  }

  async #find(attested: Uint8Array): Promise<Provable & { mark: Mark }> {
    for (const mark of this.#kept.toReversed()) {
      const provable = await provableAt(this.#cell, mark)
      if (equalBytes(root(provable.tree).bytes, attested)) return { ...provable, mark }
    }
    throw new CodedError('E_NAME_UNPROVEN', 'the node that was asked lacks the state that the cell attested', {
      hint: 'try again in a moment, or ask another member',
    })
  }
}
