import type { CommitCertificate } from '../../../consensus/bft/index.ts'
import { hex, powerOf, stateCodec, totalPower, type MeshState, type Recovery } from '../../../consensus/chain/index.ts'
import { requireSigners } from '../../../consensus/light/recovery.ts'
import { codeOf } from '../../../protocols/shared/errors.ts'
import type { Keys } from './keys.ts'
import type { MeshNode } from './node.ts'
import { MeshObserver } from './observer.ts'

/** Lost validators that return may continue the old chain, so agreement is checked within each history. */
export class RecoveryObserver extends MeshObserver {
  /** By the height of the last recovery and the cells that it removed. */
  readonly #histories = new Map<string, MeshObserver>()
  /** Every epoch that was final anywhere before a recovery, by height. */
  readonly #old = new Map<number, string>()
  readonly #keys: Keys

  constructor(keys: Keys) {
    super(keys, new Set())
    this.#keys = keys
  }

  override final(node: MeshNode, before: MeshState, state: MeshState, certificate: CommitCertificate): void {
    const name = `${state.recovery?.height} without ${state.recovery?.removed.join()}`
    if (state.recovery === undefined) this.#old.set(state.height, hex(state.head))
    const history = this.#histories.get(name) ?? new MeshObserver(this.#keys, new Set())
    this.#histories.set(name, history)
    history.final(node, before, state, certificate)
    this.violation ??= history.violation
  }

  // Nodes of two histories refuse each other's epochs and votes.
  override distrusted(): void {}
  override invalid(): void {}
  override refused(): void {}

  /** Among the nodes that follow a recovery, no height has two final epochs. */
  checkFollowers(followers: readonly MeshNode[]): void {
    const finals = new Map<string, string>()
    for (const node of followers) {
      for (const [at, { value }] of Object.entries(node.disk.image.chain)) {
        if ((finals.get(at) ?? hex(value)) !== hex(value))
          this.report('followers have one epoch at each height', `${node.id} differs at ${Number(at) + 1}`)
        finals.set(at, hex(value))
      }
    }
  }

  /** A verifier without a checkpoint refuses the recovery of either half. */
  checkHalf({ statement: { block, state } }: Recovery, genesis: MeshState): void {
    const power = totalPower(state.validators)
    const signed = { signers: state.validators, signedPower: power, totalPower: power }
    try {
      requireSigners(genesis.validators, { header: block.header, cid: block.value }, signed)
      this.report('a verifier accepts no recovery by one half', `it accepts epoch ${block.header.height}`)
    } catch (error) {
      if (codeOf(error) !== 'E_LIGHT_RECOVERY') throw error
    }
  }

  /** @returns whether a block that the recovery abandoned was final at some node */
  checkStatement(
    { statement: { record, state } }: Recovery,
    signers: readonly MeshNode[],
    genesis: MeshState,
  ): boolean {
    const { after, abandoned } = record
    const base = signers.map((node) => node.disk.image.chain[after - 1]).find((epoch) => epoch !== undefined)
    const last = base === undefined ? genesis : stateCodec.decode(base.state)
    if (hex(last.head) !== hex(state.head) || last.revoked.length > state.revoked.length)
      this.report('a recovery continues the last final epoch', `after ${after}`)
    const power = state.validators.reduce((sum, { key }) => sum + powerOf(last.validators, key), 0)
    if (last.recovery !== undefined || power * 3 < totalPower(last.validators)) return false
    const next = this.#old.get(after + 1)
    if (next !== undefined && !abandoned.map(hex).includes(next))
      this.report('a statement covers what its signers precommitted', `epoch ${after + 1} is final and not named`)
    if (this.#old.has(after + 2)) this.report('a third that has signed ends the old chain', `it has ${after + 2}`)
    return next !== undefined
  }
}
