import { founderOf, refuse, type Certificate, type Genesis } from '../../../../protocols/admission/index.ts'

/** The other first nodes of a new operator have this long to join its cell. */
const FOUNDING_MS = 86_400_000
const MAX_INVITED = 1024

/** A certificate that a node of one cell has signed for the first node of another. */
interface Crossing {
  link: Certificate
  inviter: string
  /** The nodes of the invited cell in the chain, the last one first. */
  subjects: string[]
}

export interface CrossingsInit {
  genesis: Genesis
  /** This node's own chain. */
  chain: readonly Certificate[]
  now: () => number
  cellOf: (peerId: string) => string | undefined
  isOperator: (cell: string) => boolean
  isRevoked: (peerId: string, cell: string) => boolean
  /** Whether a cell lists one of these nodes, or has an entry for one. It is undefined if the cell cannot be asked. */
  knowsAny: (cell: string, peerIds: string[]) => Promise<boolean | undefined>
}

/** The right `found` starts a cell, and gives no say in that cell once it is an operator. */
export class Crossings {
  readonly #init: CrossingsInit
  /** When a cell became an operator, if this process has seen that epoch. */
  readonly #admitted = new Map<string, number>()
  readonly #invited = new Set<string>()

  constructor(init: CrossingsInit) {
    this.#init = init
  }

  noteAdmitted(cell: string, time: number): void {
    this.#admitted.set(cell, time)
  }

  /** Whether this node has met nodes of the cell that are members only by another cell's invitation. */
  isInvited(cell: string): boolean {
    return this.#invited.has(cell) && !this.#init.isOperator(cell)
  }

  /** A cell that is no operator cannot revoke, so the cell that has invited it can withdraw its own certificate. */
  isWithdrawn(chain: readonly Certificate[]): boolean {
    const { isOperator, isRevoked } = this.#init
    return this.#in(chain).some(({ link, inviter }) => !isOperator(link.cell) && isRevoked(link.subject, inviter))
  }

  /**
   * @returns false if an operator had to be asked, and did not answer
   * @throws {CodedError} E_CERT_CROSSES_CELLS
   */
  async requireAccepted(chain: readonly Certificate[]): Promise<boolean> {
    const { isOperator, knowsAny, chain: own } = this.#init
    let isChecked = true
    for (const { link, subjects } of this.#in(chain)) {
      if (this.#invited.size < MAX_INVITED) this.#invited.add(link.cell)
      if (!isOperator(link.cell) || this.#isOfFounding(link)) continue
      if (own.some(({ subject, cell }) => subject === link.subject && cell === link.cell)) continue
      const isKnown = await knowsAny(link.cell, subjects)
      if (isKnown === false)
        throw refuse('E_CERT_CROSSES_CELLS', `${link.cell} is an operator, and only its own nodes admit to it`)
      isChecked &&= isKnown === true
    }
    return isChecked
  }

  /** A certificate's date can be forged, so it counts only for a short time. */
  #isOfFounding({ cell, issued }: Certificate): boolean {
    const time = this.#admitted.get(cell)
    return time !== undefined && issued <= time && this.#init.now() - time < FOUNDING_MS
  }

  #in(chain: readonly Certificate[]): Crossing[] {
    const { genesis, cellOf } = this.#init
    return chain.flatMap((link, at) => {
      const inviter = (chain[at - 1] ?? founderOf(genesis, link.issuer))?.cell ?? cellOf(link.issuer)
      if (inviter === undefined || inviter === link.cell) return []
      const ofCell = chain.slice(at).filter(({ cell }) => cell === link.cell)
      return { link, inviter, subjects: ofCell.map(({ subject }) => subject).reverse() }
    })
  }
}
