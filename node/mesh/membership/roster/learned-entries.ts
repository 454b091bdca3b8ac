import { z } from 'zod'
import { rightSchema, roleSchema } from '../../../../protocols/admission/index.ts'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import { Semaphores } from '../../../../protocols/shared/semaphore.ts'
import { TokenBuckets } from '../../../../protocols/shared/token-bucket.ts'
import { BoundedMap } from '../../../../protocols/shared/bounded.ts'
import type { LedgerStore } from '../ticket-ledger.ts'

const KEY = 'roster/learned'
/** Beyond this many the oldest is forgotten, and its cell is asked again when the node connects. */
export const MAX_LEARNED = 1024
/** The members of one cell that are asked at once. A larger cell is believed by a proof, or by one of its issuers. */
const MAX_ASKED = 9
/** A stranger can cause a question, so those that must dial have a limit for each cell. */
const QUESTIONS = { ratePerSecond: 4, burst: 32 }

/** A member answers only a few queries of one peer at once, and other features need them too. */
const MAX_OPEN_QUESTIONS = 4
/** A further question waits this long for its turn, because a peer is admitted if nobody can be asked about it. */
const TURN_WAIT_MS = 1_000

const entrySchema = z.object({
  role: roleSchema,
  rights: z.array(rightSchema).max(2),
  status: z.enum(['active', 'left', 'revoked']),
  since: z.int().min(0),
  /** The signature of the committed certificate, in base64. It identifies that certificate. */
  signature: z.string().max(128).exactOptional(),
})
export type Entry = z.infer<typeof entrySchema>

/** `witness` is the one member on whose word the entry rests. It is absent with a proof, or the word of a majority. */
const keptSchema = entrySchema.extend({ witness: z.string().exactOptional() })
type Kept = z.infer<typeof keptSchema>
const codec = defineCodec('learned entries', 1_048_576, z.array(z.tuple([z.string(), keptSchema])).max(MAX_LEARNED))

export interface Answer {
  entries: ReadonlyMap<string, Entry>
  /** Whether the entry of the first node came with a valid path to the root that the cell has attested. */
  isProven: boolean
}

export interface RosterNetwork {
  connected(): string[]
  /** Gives up within a few seconds. */
  askRoster(member: string, cell: string, peerIds: readonly string[], wantsProof: boolean): Promise<Answer>
  /** Asks a connected member for the peer ids of the active full nodes of its cell. */
  listFullNodes(member: string): Promise<string[]>
}

export interface LearnedEntriesInit {
  store: LedgerStore
  self: string
  /** The members that the chain lists for a cell. */
  signersOf: (cell: string) => string[]
  mayIssue: (peerId: string, cell: string) => boolean
  isRevoked: (peerId: string, cell: string) => boolean
  fatal: (error: unknown) => void
}

/** What a node without the state of a cell has learned of its roster (consensus/cell-state/adr/0002-one-roster.md). */
export class LearnedEntries {
  readonly #init: LearnedEntriesInit
  readonly #questions = new TokenBuckets(256)
  /** The unanswered questions, by member. */
  readonly #open = new Semaphores(MAX_OPEN_QUESTIONS)
  /** By `CELL/PEER`, oldest first. */
  readonly #kept = new BoundedMap<string, Kept>(MAX_LEARNED)
  #loading: Promise<void> | undefined

  constructor(init: LearnedEntriesInit) {
    this.#init = init
  }

  load(): Promise<void> {
    return (this.#loading ??= this.#init.store.get(KEY).then((bytes) => {
      for (const [key, kept] of bytes ? codec.decode(bytes) : []) this.#kept.set(key, kept)
    }))
  }

  /** Answers from local knowledge. The word of a single member ends with that member's revocation. */
  get(cell: string, peerId: string): Entry | undefined {
    const kept = this.#kept.get(`${cell}/${peerId}`)
    return kept?.witness !== undefined && this.#init.isRevoked(kept.witness, cell) ? undefined : kept
  }

  /**
   * Asks one connected signer about some nodes, and keeps the departures. Its word is enough to refuse a node of its own
   * cell, because it could have the cell revoke that node.
   *
   * @returns undefined if nobody answers
   */
  async check(network: RosterNetwork, cell: string, peerIds: readonly string[]): Promise<Answer | undefined> {
    const signers = this.#connectedSigners(network, cell)
    const ask = async (witness: string) => ({ witness, ...(await this.#ask(network, witness, cell, peerIds, false)) })
    const answer = await Promise.any(signers.slice(0, 2).map(ask)).catch(() => undefined)
    if (answer !== undefined) await this.#noteDepartures(cell, answer, answer.witness)
    return answer
  }

  /**
   * Asks the signers for the entry of a node that has no other proof, and keeps it if it is proven, or comes from a
   * majority or from an issuer. One stolen node without the right `issue` must not be able to admit anybody.
   */
  async confirm(network: RosterNetwork, cell: string, peerId: string, { mayDial = true } = {}): Promise<void> {
    const { signersOf, mayIssue } = this.#init
    if (mayDial && !this.#questions.take(cell, QUESTIONS, performance.now())) return
    const votes = new Map<string, number>()
    const ask = async (witness: string): Promise<void> => {
      const answer = await this.#ask(network, witness, cell, [peerId], true)
      await this.#noteDepartures(cell, answer, witness)
      const entry = answer.entries.get(peerId)
      if (entry === undefined) throw new Error('no entry')
      const text = JSON.stringify(entry)
      votes.set(text, (votes.get(text) ?? 0) + 1)
      if (answer.isProven || 2 * votes.get(text)! > signersOf(cell).length) return this.keep(cell, peerId, entry)
      if (!mayIssue(witness, cell)) throw new Error('not enough')
      await this.keep(cell, peerId, { ...entry, witness })
    }
    const signers = mayDial ? this.#signers(cell) : this.#connectedSigners(network, cell)
    await Promise.any(signers.slice(0, MAX_ASKED).map(ask)).catch(() => undefined)
  }

  /** Confirms the full nodes that neither sign nor have a lasting entry here. It asks only connected signers. */
  async survey(network: RosterNetwork, cell: string): Promise<void> {
    const [signer] = this.#connectedSigners(network, cell)
    for (const peerId of signer === undefined ? [] : await network.listFullNodes(signer).catch(() => [])) {
      const kept = this.#kept.get(`${cell}/${peerId}`)
      const isKnown = (kept?.status === 'active' && !kept.witness) || this.#init.signersOf(cell).includes(peerId)
      if (!isKnown) await this.confirm(network, cell, peerId, { mayDial: false })
    }
  }

  #connectedSigners(network: RosterNetwork, cell: string): string[] {
    const connected = new Set(network.connected())
    return this.#signers(cell).filter((peerId) => connected.has(peerId))
  }

  async #ask(network: RosterNetwork, ...question: Parameters<RosterNetwork['askRoster']>): Promise<Answer> {
    const [member] = question
    const release = await this.#open.take(member, AbortSignal.timeout(TURN_WAIT_MS))
    try {
      return await network.askRoster(...question)
    } finally {
      release()
    }
  }

  #signers(cell: string): string[] {
    const { signersOf, self, isRevoked } = this.#init
    return signersOf(cell).filter((peerId) => peerId !== self && !isRevoked(peerId, cell))
  }

  async #noteDepartures(cell: string, { entries }: Answer, witness: string): Promise<void> {
    const changed = [...entries].filter(([peerId, entry]) => {
      if (entry.status === 'left') return this.#set(cell, peerId, { ...entry, witness })
      const kept = this.get(cell, peerId)
      return kept?.status === 'left' && entry.since > kept.since && this.#set(cell, peerId, undefined)
    })
    if (changed.length > 0) await this.#save()
  }

  async keep(cell: string, peerId: string, entry: Kept): Promise<void> {
    if (this.#set(cell, peerId, entry)) await this.#save()
  }

  /** @returns whether anything has changed */
  #set(cell: string, peerId: string, entry: Kept | undefined): boolean {
    const [key, before] = [`${cell}/${peerId}`, this.get(cell, peerId) as Kept | undefined]
    // A member that lags, or the root of an earlier epoch, must not bring back an earlier status.
    if (entry !== undefined && before !== undefined && entry.since < before.since) return false
    const isKnown = JSON.stringify({ ...before, witness: 0 }) === JSON.stringify({ ...entry, witness: 0 })
    if (isKnown && (before?.witness === undefined || entry?.witness !== undefined)) return false
    this.#kept.delete(key)
    if (entry !== undefined) this.#kept.set(key, entry)
    return true
  }

  async #save(): Promise<void> {
    await this.#init.store.put(KEY, codec.encode([...this.#kept])).catch(this.#init.fatal)
  }
}
