import { randomBytes } from 'node:crypto'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import {
  checkpointText,
  formatNote,
  signText,
  type Checkpoint,
  parseCheckpoint,
  type Note,
  type NoteKey,
  TILE_WIDTH,
} from '../../../consensus/tlog/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { Pause } from '../../../protocols/shared/pause.ts'
import { MAX_ENTRY_BYTES, type Entry, type UntimedEntry } from './entries.ts'
import { ready, type JournalStore, type Ready } from './store.ts'

/** The most entries that may wait to be written, so that a stalled disk does not exhaust the memory. */
const MAX_WAITING = 65_536
/** Entries that are added within this time are written together. */
const PACE_MS = 50
/** Periodic entries wait this long, unless another entry or a reader needs them sooner. */
const PERIODIC_MS = 300_000
/** The interval at which old entries are pruned. */
export const PRUNE_MS = 3_600_000

export interface JournalInit {
  readonly store: JournalStore
  readonly privateKey: Ed25519PrivateKey
  readonly origin: string
  readonly now: () => number
  /** Time before which no entries are kept, Unix ms. */
  readonly keptFrom: () => number
  readonly onWritten?: () => void
  /** A write failed: the node stops. */
  readonly onFatal: (error: unknown) => void
}

/** This node's ordered log of what happened. Callers do not wait for the write, and only durable entries count. */
export class Journal {
  readonly #init: JournalInit
  readonly #key: NoteKey
  readonly #sizeAtStart: number
  #waiting: Ready[] = []
  #lost = 0
  #isBroken = false
  #isClosed = false
  #writing: Promise<void> | undefined
  readonly #pause = new Pause()
  /** Counts of entries since the start. */
  #said = 0
  #written = 0
  /** The entries up to this count are to be written promptly. */
  #urgent = 0
  /** The number of callers that wait in `settled`. While there are any, writes do not pause. */
  #settling = 0
  #onWritten = Promise.withResolvers<void>()
  #signed: Note | undefined
  #prunedAt = 0

  constructor(init: JournalInit) {
    this.#init = init
    this.#sizeAtStart = init.store.size
    this.#key = { name: init.origin, kind: 'plain', publicKey: init.privateKey.publicKey.raw }
  }

  get origin(): string {
    return this.#init.origin
  }

  get store(): JournalStore {
    return this.#init.store
  }

  /** Entries that are not on the disk yet. */
  get waiting(): number {
    return this.#waiting.length
  }

  /** The index that the next entry will get. */
  get nextIndex(): number {
    return this.#sizeAtStart + this.#said
  }

  /** @param isPeriodic - a crash may lose the entry for five minutes */
  say(said: UntimedEntry, isPeriodic = false): void {
    // The node's stop is an event too, so entries can still arrive here.
    if (this.#isBroken || this.#isClosed) return
    if (this.#waiting.length >= MAX_WAITING) return void (this.#lost += 1)
    const last = this.#waiting.at(-1)?.summary.to ?? this.store.lastTime
    const t = Math.max(last, Math.round(this.#init.now()))
    const isPrivate = said.kind === 'call' || said.kind === 'event'
    this.#waiting.push(ready(bounded({ ...said, v: 1, t, ...(isPrivate && { salt: randomBytes(16) }) } as Entry)))
    this.#said += 1
    if (!isPeriodic && this.#urgent <= this.#written) this.#pause.end()
    if (!isPeriodic) this.#urgent = this.#said
    this.#writing ??= this.#write()
  }

  /** Resolves when all entries added before the call are on disk. More may have been added by then. */
  async settled(): Promise<void> {
    const upTo = this.#said
    this.#settling += 1
    this.#pause.end()
    while (this.#written < upTo && !this.#isBroken) await this.#onWritten.promise
    if (this.#waiting.length === 0) await this.#writing
    this.#settling -= 1
  }

  /** Takes no more entries, and resolves when nothing is being written: then the store may be closed. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.settled()
    await this.#writing
  }

  /**
   * Returns a signed checkpoint of the entries on disk.
   *
   * @param size - an earlier size of the journal
   * @throws {CodedError} E_JOURNAL_EMPTY if the journal is shorter than `size`
   */
  async checkpoint(size = this.store.size): Promise<Checkpoint> {
    const { store, origin, privateKey } = this.#init
    if (size > store.size) throw new CodedError('E_JOURNAL_EMPTY', `the journal has ${store.size} entries, not ${size}`)
    const text = checkpointText({ origin, size, root: await store.tree.root(size) })
    if (this.#signed?.text !== text) {
      const signature = await signText(text, this.#key, (message) => privateKey.sign(message))
      this.#signed = { text, signatures: [signature] }
    }
    return parseCheckpoint(formatNote(this.#signed))!
  }

  async #write(): Promise<void> {
    try {
      while (this.#waiting.length > 0) {
        if (this.#urgent <= this.#written && this.#settling === 0) {
          await this.#pause.for(PERIODIC_MS)
          this.#urgent = this.#said
        }
        if (this.#waiting.length < TILE_WIDTH && this.#settling === 0) await this.#pause.for(PACE_MS)
        // A batch stops at the end of a bundle, so that a full bundle's entries are not written singly and deleted
        // again.
        const batch = this.#waiting.slice(0, TILE_WIDTH - (this.store.size % TILE_WIDTH))
        await this.store.append(batch)
        this.#waiting = this.#waiting.slice(batch.length)
        this.#tellWritten(batch.length)
        this.#init.onWritten?.()
        if (this.#lost > 0) this.#tellLost()
        if (this.#waiting.length === 0) await this.#prune()
      }
    } catch (error) {
      this.#isBroken = true
      this.#tellWritten(0)
      this.#init.onFatal(error)
    } finally {
      this.#writing = undefined
    }
  }

  #tellWritten(entries: number): void {
    this.#written += entries
    this.#onWritten.resolve()
    this.#onWritten = Promise.withResolvers()
  }

  async #prune(): Promise<void> {
    const { now, keptFrom } = this.#init
    if (keptFrom() <= 0 || now() < this.#prunedAt + PRUNE_MS) return
    this.#prunedAt = now()
    await this.store.prune(keptFrom())
  }

  #tellLost(): void {
    const data = { entries: this.#lost }
    this.#lost = 0
    this.say({ kind: 'event', type: 'journal.lost', data })
  }
}

/** Signs the newest head of a journal that this node has written. */
export async function signHead(
  { origin, store }: Pick<Journal, 'origin' | 'store'>,
  privateKey: Ed25519PrivateKey,
): Promise<string> {
  const text = checkpointText({ origin, size: store.size, root: store.root() })
  const key = { name: origin, kind: 'plain', publicKey: privateKey.publicKey.raw } as const
  return formatNote({ text, signatures: [await signText(text, key, (message) => privateKey.sign(message))] })
}

/**
 * An event may hold anything. Values that JSON cannot express are dropped, and an oversized event loses its details.
 */
function bounded(entry: Entry): Entry {
  // The route of a snapshot has limited its texts.
  if (entry.kind !== 'event' || entry.type === 'snapshot') return entry
  const data = JSON.parse(JSON.stringify(entry.data)) as (typeof entry)['data']
  const isLong = Buffer.byteLength(JSON.stringify(data)) > MAX_ENTRY_BYTES / 2
  return { ...entry, data: isLong ? { cut: 'too long for the journal' } : data }
}
