import type { PeerId } from '@libp2p/interface'
import { hex, type MeshState } from '../../../../consensus/chain/index.ts'
import { hasSummaries } from '../../../../consensus/chain/sites.ts'
import { isSummary } from '../../../../consensus/chain/summaries/summary.ts'
import { includesKey } from '../../../../consensus/chain/validators.ts'
import { peerOf } from '../../../../protocols/shared/peer-of-key.ts'
import { ignore, type Verdict } from '../../../../protocols/shared/verdict.ts'

/** A slower chain gossips nearly every summary anyway, so a second copy would save nothing. */
const FAST_EPOCH_MS = 500

export interface DirectSummariesInit {
  self: Uint8Array
  state: () => MeshState
  isConnected: (peer: PeerId) => boolean
  send: (height: number, envelope: Uint8Array, to: readonly PeerId[]) => void
}

type Listener = (peer: PeerId, envelope: Uint8Array) => Verdict

/** In a fast chain, a validator sends its cell's summaries on the streams that carry its votes. */
export class DirectSummaries {
  readonly #init: DirectSummariesInit
  #listener: Listener | undefined

  constructor(init: DirectSummariesInit) {
    this.#init = init
  }

  /**
   * Sends a summary to the validators and to the other members of this node's cell.
   *
   * @returns false if nothing was sent, so that the summary must be gossiped at once
   */
  send(envelope: Uint8Array): boolean {
    const { self, state, isConnected, send } = this.#init
    const { policy, height, validators, nextValidators, operators } = state()
    const voters = [...validators, ...nextValidators].map(({ key }) => key)
    if (policy.epochMs >= FAST_EPOCH_MS || !includesKey(voters, self)) return false
    const { members = [] } = operators.find((operator) => includesKey(operator.members, self)) ?? {}
    const keys = new Map([...voters, ...members].map((key) => [hex(key), key]))
    keys.delete(hex(self))
    const peers = [...keys.values()].map(peerOf)
    // Only gossip finds a way round a broken link.
    if (!peers.every(isConnected)) return false
    send(height + 1, envelope, peers)
    return true
  }

  /** Sets the function that checks and takes the summaries of peers. */
  listen(listener: Listener): void {
    this.#listener = listener
  }

  receive(peer: PeerId, envelope: Uint8Array): Verdict {
    const listener = hasSummaries(this.#init.state().policy) && isSummary(envelope) ? this.#listener : undefined
    return listener?.(peer, envelope) ?? ignore('E_BFT_UNASKED')
  }
}
