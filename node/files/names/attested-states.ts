import { pathTo, root, sharedAt, type Tree } from '../../../consensus/cell-state/index.ts'
import { equalBytes } from '../../../consensus/light/bytes.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { AttestingState } from '../../mesh/cell/index.ts'
import { agreedNames, type Versions } from './commands.ts'

/** A requester may be some epochs behind. States share unchanged parts, but each takes some MB if the cell writes much. */
const KEPT = 4

/** The states that this node's cell has attested of late: other cells know their roots. */
export class AttestedStates {
  readonly #cell: AttestingState
  #kept: { readonly tree: Tree; readonly index: number }[] = []

  constructor(cell: AttestingState) {
    this.#cell = cell
  }

  /** @returns a function that stops it */
  start(): () => void {
    this.#keep()
    return this.#cell.subscribe(
      (keys) => void (keys.includes('meta/attested') && this.#keep()),
      () => undefined,
    )
  }

  #keep(): void {
    const { attested } = this.#cell
    if (attested === undefined || this.#kept.at(-1)?.index === attested.index) return
    this.#kept = [...this.#kept, attested].slice(-KEPT)
  }

  /** @returns the entry of the cell's log that an attestation must have reached to show what the names stand for now */
  get changedAt(): number {
    return sharedAt(this.#cell.tree)
  }

  /** Tells whether a name still has the version that a proof shows. */
  isCurrent(name: string, proved: Versions | undefined): boolean {
    return agreedNames.get(this.#cell.tree, name)?.[0]?.join() === proved?.[0].join()
  }

  /**
   * @param attested - root of the state, 36 bytes
   * @returns blocks that prove what a name stands for in it, or that it is not there
   * @throws {CodedError} E_NAME_UNPROVEN
   */
  prove(name: string, attested: Uint8Array): Uint8Array[] {
    return this.proveEntry(agreedNames.keyOf(name), attested)
  }

  /** Like `prove`, for any key of the state. */
  proveEntry(key: string, attested: Uint8Array): Uint8Array[] {
    const state = this.#kept.findLast(({ tree }) => equalBytes(root(tree).bytes, attested))
    if (state !== undefined) return pathTo(state.tree, key)
    throw new CodedError('E_NAME_UNPROVEN', 'the node that was asked lacks the state that the cell attested', {
      hint: 'try again in a moment, or ask another member',
    })
  }
}
