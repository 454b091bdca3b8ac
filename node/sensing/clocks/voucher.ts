import { weighClocks } from '../../../consensus/chain/clocks.ts'
import { reportersAfter } from '../../../consensus/chain/reports.ts'
import type { AgreedClocks } from '../../../consensus/chain/types.ts'
import { powerOf } from '../../../consensus/chain/validators.ts'
import { encode } from '../../../protocols/shared/dag-cbor.ts'
import type { EarlyContext } from '../../base/host/node-context.ts'
import type { ClockBoard } from './board.ts'

/** The votes for one epoch say what the validators hear, and the next epoch signs it. */
const EPOCHS_TO_SIGN = 2

/** Puts the clocks into a validator's votes, and asks for epochs when the signed value is out of date. */
export class ClockVoucher {
  readonly #node: Pick<EarlyContext, 'chain' | 'privateKey'>
  readonly #board: ClockBoard
  /** The height for which this validator has last voted. */
  #votedFor = 0
  /** What this validator heard, and what was signed, when it last compared the two. */
  #compared = ''

  constructor(node: Pick<EarlyContext, 'chain' | 'privateKey'>, board: ClockBoard) {
    this.#node = node
    this.#board = board
  }

  readonly vote = (): Uint8Array | undefined => {
    const { state } = this.#node.chain
    this.#votedFor = state.height + 1
    return this.#board.vouch(state.operators, reportersAfter(state))
  }

  /** It asks only when one side has changed, because the other validators may hear something else for good. */
  look(): void {
    const { chain, privateKey } = this.#node
    const { state } = chain
    if (!state.policy.clocks || powerOf(state.validators, privateKey.publicKey.raw) === 0 || !chain.isCurrent) return
    const values = this.#board.vouch(state.operators, reportersAfter(state))
    const heard = fingerprint(values && weighClocks(state, reportersAfter(state), values))
    const signed = fingerprint(chain.last?.block.header.clocks)
    if (`${heard} ${signed}` === this.#compared) return
    this.#compared = `${heard} ${signed}`
    if (values !== undefined && heard !== signed)
      chain.pace.wake(EPOCHS_TO_SIGN + Number(this.#votedFor > state.height))
  }
}

export function fingerprint(clocks: AgreedClocks | undefined): string {
  return clocks === undefined ? '' : Buffer.from(encode(clocks)).toString('base64')
}
