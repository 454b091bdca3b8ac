import { hash } from 'node:crypto'
import {
  emptyHash,
  formatNote,
  isConsistent,
  parseAddCheckpoint,
  parseCheckpoint,
  signatureLine,
  signText,
  wordOf,
  type AddCheckpoint,
  type Checkpoint,
  type NoteKey,
} from '../../../consensus/tlog/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Sublevel } from '../../base/storage/sublevel.ts'
import type { LogRow } from './schemas.ts'

/** The minimum interval between events about a growing log. Some logs sign a head every second. */
const TELL_MS = 600_000

export interface LogsInit {
  /** The verifier keys of each log, by its origin. */
  keys: ReadonlyMap<string, readonly NoteKey[]>
  /** The key and name with which this node signs. */
  own: NoteKey
  sign: (message: Uint8Array) => Promise<Uint8Array> | Uint8Array
  rows: Sublevel
  now: () => number
  /** Throws while the clock is unconfirmed, because a cosignature states the time. */
  requireTime?: () => void
  tell: (event: { state: 'signed' | 'rewritten'; origin: string; size: number; root: string }) => void
}

interface WitnessedLog {
  /** The hash of the log's origin. */
  hash: string
  head: Pick<Checkpoint, 'size' | 'root'>
  /** The checkpoint as the log signed it; null before the first one. */
  checkpoint: string | null
  /** Two different heads of the same size. */
  conflict: string[] | null
  checkedAt: number | null
  /** Settles when the head is on disk. */
  kept: Promise<void>
  toldAt: number
}

type Kept = Pick<WitnessedLog, 'checkpoint' | 'conflict' | 'checkedAt'>

/** The witnessed logs, each with the newest head that this node signed for it. */
export class WitnessedLogs {
  readonly #init: LogsInit
  readonly #known = new Map<string, WitnessedLog>()

  private constructor(init: LogsInit) {
    this.#init = init
  }

  static async open(init: LogsInit): Promise<WitnessedLogs> {
    const logs = new WitnessedLogs(init)
    for (const origin of init.keys.keys()) logs.#known.set(origin, await logs.#read(origin))
    return logs
  }

  /** Lists the logs, rewritten ones first. */
  list(): LogRow[] {
    const rows = [...this.#known].map(([origin, { head, checkpoint, conflict, checkedAt }]): LogRow => ({
      origin,
      size: head.size,
      root: head.root.toBase64(),
      checked: checkedAt === null ? null : new Date(checkedAt).toISOString(),
      state: conflict === null ? 'whole' : 'rewritten',
      checkpoint,
      conflict,
    }))
    return rows.sort((a, b) => Number(a.conflict === null) - Number(b.conflict === null))
  }

  /**
   * @param request - a request in the format of C2SP tlog-witness
   * @returns a signature line, or the size that this witness knows if the request starts from another size
   * @throws {CodedError} E_WITNESS_…
   */
  async add(request: string): Promise<{ signature: string } | { known: number }> {
    const parsed =
      parseAddCheckpoint(request) ?? raise('E_WITNESS_REQUEST', 'the body is not a C2SP tlog-witness request')
    const { old, checkpoint } = parsed
    const known = this.#check(parsed)
    if (old !== known.head.size) return { known: known.head.size }
    this.#compare(known, parsed)
    this.#init.requireTime?.()
    const time = this.#init.now()
    const isLater = secondsOf(time) !== secondsOf(known.checkedAt ?? 0)
    known.checkedAt = time
    // Update the head before it is on disk, so that two concurrent requests cannot both continue from the old one.
    if (known.checkpoint === null || checkpoint.size > old) {
      Object.assign(known, { head: checkpoint, checkpoint: this.#signed(checkpoint) })
      known.kept = this.#keep(checkpoint.origin, known)
    } else if (isLater) known.kept = this.#keep(checkpoint.origin, known)
    await known.kept
    const signature = await this.#sign(checkpoint, time)
    if (time - known.toldAt >= TELL_MS) this.#tell(known, 'signed', checkpoint)
    return { signature }
  }

  /**
   * The newest head of a log, with the cosignature that the log got last. Ed25519 is deterministic, so signing the head
   * with the same time gives that cosignature again.
   *
   * @param hash - SHA-256 of the log's name, in hex
   * @returns undefined where none was ever signed
   */
  async newest(hash: string): Promise<string | undefined> {
    const known = [...this.#known.values()].find((one) => one.hash === hash)
    if (known === undefined || known.checkpoint === null) return undefined
    const [checkpoint, time] = [known.checkpoint, known.checkedAt ?? 0]
    await known.kept
    return checkpoint + (await this.#sign(parseCheckpoint(checkpoint)!, time))
  }

  /** @param time - a time at which no larger head was known */
  async #sign({ note }: Checkpoint, time: number): Promise<string> {
    const { own, sign } = this.#init
    return signatureLine(await signText(note.text, own, sign, secondsOf(time)))
  }

  /** Checks that a known log has signed the checkpoint. */
  #check({ old, checkpoint }: AddCheckpoint): WitnessedLog {
    const { origin, size, note } = checkpoint
    const known = this.#known.get(origin) ?? raise('E_WITNESS_LOG', `no log in witness.logs is called ${origin}`)
    const words = this.#init.keys.get(origin)!.map((key) => wordOf(note, key))
    if (words.includes(false) || !words.some(Boolean))
      raise('E_WITNESS_SIGNATURE', `the checkpoint is not signed by a key of ${origin} that is known here`)
    if (old > size) raise('E_WITNESS_REQUEST', `the old size ${old} is larger than the size of the checkpoint, ${size}`)
    return known
  }

  /** Checks that the log has only grown. */
  #compare(known: WitnessedLog, { checkpoint, proof }: AddCheckpoint): void {
    const { origin, size, root } = checkpoint
    if (size === known.head.size && Buffer.compare(root, known.head.root) !== 0) {
      if (known.conflict === null && known.checkpoint !== null) {
        known.conflict = [known.checkpoint, this.#signed(checkpoint)]
        known.kept = this.#keep(origin, known)
        this.#tell(known, 'rewritten', checkpoint)
      }
      raise('E_WITNESS_REWRITTEN', `the root hash differs from the one that ${origin} had with ${size} entries`)
    }
    if (!isConsistent(known.head, checkpoint, proof))
      raise('E_WITNESS_PROOF', `the proof does not lead from ${known.head.size} entries to ${size}`)
  }

  async #read(origin: string): Promise<WitnessedLog> {
    const bytes = await this.#init.rows.get(origin)
    const none: Kept = { checkpoint: null, conflict: null, checkedAt: null }
    const kept = bytes === undefined ? none : (JSON.parse(Buffer.from(bytes).toString()) as Kept)
    const head = kept.checkpoint === null ? { size: 0, root: emptyHash() } : parseCheckpoint(kept.checkpoint)!
    return { ...kept, hash: hash('sha256', origin), head, kept: Promise.resolve(), toldAt: 0 }
  }

  #tell(known: WitnessedLog, state: 'signed' | 'rewritten', { origin, size, root }: Checkpoint): void {
    known.toldAt = this.#init.now()
    this.#init.tell({ state, origin, size, root: root.toBase64() })
  }

  /** Returns the checkpoint with only the log's own signatures. */
  #signed({ origin, note: { text, signatures } }: Checkpoint): string {
    const names = this.#init.keys.get(origin)!.map(({ name }) => name)
    return formatNote({ text, signatures: signatures.filter(({ name }) => names.includes(name)) })
  }

  #keep(origin: string, { checkpoint, conflict, checkedAt }: WitnessedLog): Promise<void> {
    const kept: Kept = { checkpoint, conflict, checkedAt }
    const written = this.#init.rows.put(origin, Buffer.from(JSON.stringify(kept)))
    // It is possible that nobody awaits the write. A failing store stops the node by itself.
    written.catch(() => undefined)
    return written
  }
}

function secondsOf(ms: number): number {
  return Math.floor(ms / 1000)
}

function raise(code: string, message: string): never {
  throw new CodedError(code, message)
}
