import type { GlobalCoherence } from './schemas.ts'

/** How well a node hears the rest of its mesh. */
export interface Contact {
  /** Whether the node lacks the connections, or the signs of life, that it needs to hear the mesh. */
  readonly isCutOff: boolean
  /** How long the other nodes have given no sign that the chain is alive; 0 if this node is the chain's only member. */
  readonly silenceMs: number
}

/** Distinguishes a mesh whose sites are silent from a mesh that this node is cut off from. */
export class CutOff {
  readonly #contact: () => Contact
  readonly #now: () => number
  /** When this node last heard enough of the weight to decide. */
  #heardAt = -Infinity

  /** @param now - the monotonic clock */
  constructor(contact: () => Contact, now: () => number) {
    this.#contact = contact
    this.#now = now
  }

  /** @returns the value, marked as unknown unless this node has evidence for it */
  judge(value: GlobalCoherence): GlobalCoherence {
    const isLive = value.asOf === undefined
    if (isLive && (value.collapsed || value.weightReporting >= 2 / 3)) {
      this.#heardAt = this.#now()
      return value
    }
    const { isCutOff, silenceMs } = this.#contact()
    // A dead link looks connected for a while, so lost reports mean silent sites only if the chain was heard since.
    const isUnconfirmed = this.#now() - silenceMs < this.#heardAt
    return isCutOff || isUnconfirmed ? { ...value, collapsed: false, isUnknown: true } : value
  }
}
