import {
  checkpointText,
  parseSignatures,
  parseVerifierKey,
  signatureLine,
  wordOf,
  type NoteSignature,
} from '../../../consensus/tlog/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Sublevel } from '../../base/storage/sublevel.ts'
import type { Journal } from './journal.ts'
import { keyOfOrigin, parseOrigin } from './origin.ts'

/**
 * The most mesh witnesses whose cosignatures are kept. With 16 outside witnesses and the node itself, they make the 64
 * signatures that a note may have.
 */
const MAX_WITNESSES = 47

interface Cosignature {
  /** Undefined for a witness outside the mesh. */
  readonly peerId: string | undefined
  readonly size: number
  readonly seconds: number
  readonly signature: NoteSignature
  /** The mesh's cosignatures on the same head, kept because the mesh's witnesses soon move on to newer heads. */
  readonly beside: readonly NoteSignature[]
}

/** The stored form of a cosignature. Its key is the witness's peer id or verifier key. */
interface Row {
  size: number
  line: string
  beside?: string
}

/** Keeps each witness's latest cosignature on this node's journal. */
export class Cosignatures {
  /** The stored cosignatures that did not fit the journal when it was opened. */
  readonly unfit: { id: string; size: number }[] = []
  readonly #rows: Sublevel
  readonly #journal: Journal
  readonly #latest = new Map<string, Cosignature>()

  private constructor(rows: Sublevel, journal: Journal) {
    this.#rows = rows
    this.#journal = journal
  }

  /** @param asked - verifier keys of the witnesses beyond the mesh */
  static async open(rows: Sublevel, journal: Journal, asked: readonly string[]): Promise<Cosignatures> {
    const kept = new Cosignatures(rows, journal)
    for await (const [key, value] of rows.entries()) {
      const id = Buffer.from(key).toString()
      const row = JSON.parse(Buffer.from(value).toString()) as Row
      if (asked.includes(id) || parseVerifierKey(id) === undefined)
        await kept
          .#take(id, row)
          .catch(() => kept.#latest.size < MAX_WITNESSES && kept.unfit.push({ id, size: row.size }))
    }
    return kept
  }

  /** The greatest size that a witness of the mesh has signed. */
  get newest(): number {
    return Math.max(0, ...[...this.#latest.values()].map(({ peerId, size }) => (peerId === undefined ? 0 : size)))
  }

  /** Returns the tree size that a witness has signed, or 0. @param id - its peer id or verifier key */
  sizeOf(id: string): number {
    return this.#latest.get(id)?.size ?? 0
  }

  /**
   * Chooses the head for an entry's proof: one that an outside witness signed if there is one, otherwise the newest.
   */
  headWith(index: number): { size: number; signatures: NoteSignature[] } | undefined {
    const heads = [...this.#latest.values()].filter(({ size }) => size > index)
    const isOutside = ({ peerId }: Cosignature): number => Number(peerId === undefined)
    const [best] = heads.sort((a, b) => isOutside(b) - isOutside(a) || b.size - a.size)
    if (best === undefined) return undefined
    const all = heads
      .filter(({ size }) => size === best.size)
      .flatMap(({ signature, beside }) => [signature, ...beside])
    return { size: best.size, signatures: [...new Map(all.map((one) => [`${one.name} ${one.keyId}`, one])).values()] }
  }

  /** Returns when each witness of the mesh last signed, in Unix ms by peer id. */
  listSigned(): [peerId: string, time: number][] {
    return [...this.#latest.values()].flatMap(({ peerId, seconds }) => (peerId ? [[peerId, 1000 * seconds]] : []))
  }

  rows(nameOf: (peerId: string) => string): { name: string; size: number; time: string }[] {
    return [...this.#latest.values()].map(({ peerId, size, seconds, signature }) => ({
      name: peerId === undefined ? signature.name : nameOf(peerId),
      size,
      time: new Date(seconds * 1000).toISOString(),
    }))
  }

  /**
   * @param id - peer id of a witness of the mesh, or the verifier key of another one
   * @throws {CodedError} E_JOURNAL_COSIGNATURE if the witness did not make the signature, or made it for another
   * journal
   */
  async add(id: string, { size, signature: line }: { size: number; signature: string }): Promise<void> {
    const ofMesh = [...this.#latest.values()].filter((one) => one.peerId !== undefined && one.size === size)
    const beside = parseVerifierKey(id) && ofMesh.map(({ signature }) => signatureLine(signature)).join('')
    const row: Row = { size, line, ...(beside === undefined ? {} : { beside }) }
    const isRenewal = beside === undefined && this.#latest.get(id)?.size === size
    await this.#take(id, row)
    // A witness of the mesh signs an unchanged head at every check.
    if (isRenewal) return
    // The write is not synced, because a witness that still knows the journal can sign again.
    await this.#rows.put(id, Buffer.from(JSON.stringify(row)), { sync: false })
  }

  async #take(id: string, { size, line, beside = '' }: Row): Promise<void> {
    const { store, origin } = this.#journal
    const [signature, ...more] = parseSignatures(line) ?? []
    const outside = parseVerifierKey(id)
    const isFull = outside === undefined && this.#latest.size >= MAX_WITNESSES && !this.#latest.has(id)
    if (signature === undefined || more.length > 0 || size > store.size || isFull) throw refused()
    const key =
      outside ?? (parseOrigin(signature.name)?.peerId === id ? keyOfOrigin(signature.name, 'timed') : undefined)
    const text = checkpointText({ origin, size, root: await store.tree.root(size) })
    const word = key && wordOf({ text, signatures: [signature] }, key)
    if (word === undefined || word === false) throw refused()
    const peerId = outside === undefined ? id : undefined
    this.#latest.set(id, { peerId, size, seconds: word.seconds ?? 0, signature, beside: parseSignatures(beside) ?? [] })
  }
}

function refused(): CodedError {
  return new CodedError(
    'E_JOURNAL_COSIGNATURE',
    'the signature is not the witness’s signature on a head of this journal',
  )
}
