import { assertInvariant } from '../../protocols/shared/invariant.ts'
import { keyOf } from '../../protocols/shared/key-of.ts'
import type { BftMessage, CommitCertificate, Validator } from '../../wasm/bft/types.ts'
import { equalBytes } from '../light/bytes.ts'

/** Checks what the engine of one height is about to send or decide. It outlives the engine's traps, and shares no code with it. */
export class SafetyGuard {
  readonly #key: Uint8Array
  readonly #validators: readonly Validator[]
  /** What this node may still say at each step of a round. A step without an entry is open. */
  readonly #allowed = new Map<string, string[]>()
  readonly #sent = new Set<string>()

  constructor(key: Uint8Array, validators: readonly Validator[]) {
    this.#key = key
    this.#validators = validators
  }

  /**
   * Takes a message from the log. Peers may have put several of this key's votes there, from a twin or from before a
   * restore. Repeating any one of them signs nothing new.
   */
  recall(message: BftMessage): void {
    const said = this.#read(message)
    if (said !== undefined && !this.#sent.has(said.step))
      this.#allowed.set(said.step, [...(this.#allowed.get(said.step) ?? []), said.content])
  }

  /** @throws {CodedError} E_INVARIANT if the message contradicts an earlier one */
  checkMessage(message: BftMessage): void {
    // A certificate only passes on what was signed before.
    const said = message.type === 'polka' ? undefined : this.#read(message)
    if (said === undefined) return
    const { step, content } = said
    const isConsistent = this.#allowed.get(step)?.includes(content) ?? true
    assertInvariant(isConsistent, `it would sign a second, different ${step} of epoch ${message.height}`)
    this.#allowed.set(step, [content])
    this.#sent.add(step)
  }

  /** @throws {CodedError} E_INVARIANT unless more than two thirds of the power have signed */
  checkDecision({ height, signatures }: CommitCertificate): void {
    const signers = new Set(signatures.map(({ validator }) => keyOf(validator)))
    let [signed, total] = [0, 0]
    for (const { key, power } of this.#validators) {
      total += power
      if (signers.has(keyOf(key))) signed += power
    }
    assertInvariant(3 * signed > 2 * total, `it would take epoch ${height} as final without a quorum`)
  }

  #read(message: BftMessage): { step: string; content: string } | undefined {
    if (message.type === 'round') return undefined
    const signers = message.type === 'polka' ? message.signatures : [message]
    if (!signers.some(({ validator }) => equalBytes(validator, this.#key))) return undefined
    const kind = message.type === 'vote' ? message.kind : message.type === 'polka' ? 'prevote' : 'proposal'
    const value = message.value === undefined ? '' : keyOf(message.value)
    const content = message.type === 'proposal' ? `${message.polRound} ${value}` : value
    return { step: `${kind} in round ${message.round}`, content }
  }
}
