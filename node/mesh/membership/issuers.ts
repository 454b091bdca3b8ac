import { setTimeout as delay } from 'node:timers/promises'
import { z } from 'zod'
import { peerIdFromKey, type Certificate, type Member } from '../../../protocols/admission/index.ts'
import { defineCodec } from '../../../protocols/shared/codec.ts'
import type { MeshView } from './roster/revocations.ts'
import type { LedgerStore } from './ticket-ledger.ts'

/** A stranger can name any issuer, so the members of one cell are asked at most once in this time. */
const ROUND_MS = 1_000
/** A node that has just started waits this long for its network; the whole handshake has 10 s. */
const NETWORK_WAIT_MS = 3_000
/** Beyond this many the oldest is forgotten, and its cell is asked again when a chain starts from it. */
const MAX_KEPT = 4_000
/** This many peer ids fit into one parameter of a query. */
const MAX_WANTED = 4

const codec = defineCodec<string[]>('granted issuers', 524_288, z.array(z.string()).max(MAX_KEPT))

/** How the members of a cell are asked whom the cell has granted the right `issue`. */
export interface IssuerNetwork {
  connected(): string[]
  /** Gives up within a few seconds. @returns peer ids, which include those of `wanted` that have the right */
  ask(peerId: string, wanted: readonly string[]): Promise<string[]>
}

export interface IssuersInit {
  store: LedgerStore
  /** This node's own chain if it starts at a grantee, which this node then believes to be one; otherwise empty. */
  chain: readonly Certificate[]
  self: Member
  /** Answers from the agreed state of this node's own cell, if this node has that state. */
  isGranted: (peerId: string) => boolean
  /** @returns undefined for strangers and revoked members */
  member: (peerId: string) => Member | undefined
  isRevoked: (peerId: string, cell: string) => boolean
  /** Resolves when peers can be asked. Without it, this node relies on what it knows itself. */
  network: Promise<IssuerNetwork> | undefined
}

/** What is known of one cell. */
interface CellIssuers {
  /** Confirmed by a majority of the cell's members, and kept on disk. */
  readonly confirmed: Set<string>
  /** The last answer of each node that was asked. */
  readonly answers: Map<string, ReadonlySet<string>>
  /** The issuers that the next round asks about, because an answer cannot hold all grants of an old cell. */
  wanted: string[]
  round: { readonly answers: Promise<void>[]; readonly over: Promise<unknown> } | undefined
}

/**
 * The nodes that their cells have granted the right `issue`. A certificate chain may start at one of them instead of
 * at a founder (adr/0001-granted-issuers.md).
 */
export class Issuers {
  readonly #init: IssuersInit
  readonly #cells = new Map<string, CellIssuers>()
  #operators: MeshView['operators'] = []

  constructor(init: IssuersInit) {
    this.#init = init
  }

  /** Call this with the chain's state at the start and after each epoch. */
  noteRecord({ operators }: MeshView): void {
    this.#operators = operators
  }

  /** The full nodes that the chain names as members of the cell. */
  membersOf(cell: string): string[] {
    return this.#operators.find((operator) => operator.cell === cell)?.members.map(peerIdFromKey) ?? []
  }

  /** Answers from local knowledge, without asking any peer. */
  has(peerId: string, cell: string): boolean {
    if (this.#isCertain(peerId, cell)) return true
    // Trusting a node that may issue gives it no new power, provided that the trust ends with its membership.
    for (const [witness, issuers] of this.#cells.get(cell)?.answers ?? [])
      if (issuers.has(peerId) && this.mayIssue(witness, cell)) return true
    return false
  }

  /** Asks the members of the cell for its issuers. Resolves as soon as `isEnough` holds, or when all have answered. */
  async learn(cell: string, issuer: string, isEnough: () => boolean): Promise<void> {
    const coming = this.#init.network
    const network = coming && (await Promise.race([coming, delay(NETWORK_WAIT_MS, undefined, { ref: false })]))
    const exists = cell === this.#init.self.cell || this.#operators.some((operator) => operator.cell === cell)
    if (network === undefined || !exists) return
    const known = await this.#load(cell)
    known.wanted = [...new Set([issuer, ...known.wanted])].slice(0, MAX_WANTED)
    // A round that is under way may have begun before the grant, so another one follows it.
    const earlier = known.round
    if (earlier !== undefined && !(await until(isEnough, earlier.answers))) await earlier.over
    if (!isEnough()) await until(isEnough, (known.round ??= this.#beginRound(cell, known, network)).answers)
  }

  #isCertain(peerId: string, cell: string): boolean {
    const { chain, self, isGranted } = this.#init
    if (peerId === chain[0]?.issuer && cell === chain[0].cell) return true
    return (cell === self.cell && isGranted(peerId)) || this.#cells.get(cell)?.confirmed.has(peerId) === true
  }

  mayIssue(peerId: string, cell: string): boolean {
    if (this.#init.isRevoked(peerId, cell)) return false
    const member = this.#init.member(peerId)
    return this.#isCertain(peerId, cell) || (member?.cell === cell && member.rights.includes('issue'))
  }

  async #load(cell: string): Promise<CellIssuers> {
    const bytes = this.#cells.has(cell) ? undefined : await this.#init.store.get(`issuers/${cell}`)
    const known = this.#cells.get(cell) ?? {
      confirmed: new Set(bytes && codec.decode(bytes)),
      answers: new Map(),
      wanted: [],
      round: undefined,
    }
    this.#cells.set(cell, known)
    return known
  }

  #beginRound(cell: string, known: CellIssuers, network: IssuerNetwork): NonNullable<CellIssuers['round']> {
    const issuers = network.connected().filter((peerId) => this.mayIssue(peerId, cell))
    const asked = new Set([...this.membersOf(cell), ...issuers])
    asked.delete(this.#init.self.peerId)
    for (const peerId of known.answers.keys()) if (!asked.has(peerId)) known.answers.delete(peerId)
    const answers = [...asked].map(async (peerId) => {
      try {
        known.answers.set(peerId, new Set(await network.ask(peerId, known.wanted)))
        await this.#confirm(cell, known)
      } catch {
        // A member that does not answer confirms nothing, and a failed store stops the node by itself.
      }
    })
    const over = Promise.all([...answers, delay(ROUND_MS, undefined, { ref: false })])
    return { answers, over: over.then(() => (known.round = undefined)) }
  }

  /** A majority of the members that the chain names speaks for the cell, as it does in an attestation. */
  async #confirm(cell: string, { answers, confirmed }: CellIssuers): Promise<void> {
    const members = this.membersOf(cell)
    const before = confirmed.size
    for (const issuer of new Set(members.flatMap((member) => [...(answers.get(member) ?? [])]))) {
      const votes = members.filter((member) => answers.get(member)?.has(issuer) === true).length
      if (2 * votes > members.length) confirmed.add(issuer)
    }
    if (confirmed.size === before) return
    for (const oldest of confirmed) if (confirmed.size > MAX_KEPT) confirmed.delete(oldest)
    await this.#init.store.put(`issuers/${cell}`, codec.encode([...confirmed]))
  }
}

/** @returns whether the condition came to hold before the last of the answers was in */
export async function until(holds: () => boolean, answers: readonly Promise<void>[]): Promise<boolean> {
  if (holds()) return true
  const met = Promise.withResolvers<void>()
  await Promise.race([met.promise, Promise.all(answers.map((answer) => answer.then(() => holds() && met.resolve())))])
  return holds()
}
