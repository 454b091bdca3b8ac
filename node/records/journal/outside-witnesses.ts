import {
  parseVerifierKey,
  signatureLine,
  wordOf,
  type Checkpoint,
  type NoteKey,
} from '../../../consensus/tlog/index.ts'
import { backoffMs } from '../../../protocols/shared/backoff.ts'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { good, warning, type Finding } from '../../base/host/findings.ts'
import type { Log } from '../../base/telemetry/log.ts'
import { ticker, type Scheduled, type Task } from '../../base/host/task.ts'
import { askWitness, OTHER_PAST_HINT, shownBy } from './ask-witness.ts'
import type { JournalConfig } from './config.ts'
import type { Cosignatures } from './cosignatures.ts'
import type { Journal } from './journal.ts'
import { lostHeadIn } from './lost-head.ts'

/** After this delay a mesh witness has signed a head that the outside witnesses can sign too. */
const FIRST_MS = 15_000
const LEAST_MS = 1_000
/** The interval between two signed heads. A public witness can easily handle 144 a day. */
const PACE_MS = 600_000
/** The delay after a failure. It doubles with each further failure. */
const AGAIN_MS = 60_000
const LONGEST_MS = 3_600_000
/** A shorter outage of a witness is not reported. */
const AWAY_MS = 1_800_000
/** A witness's state may change between requests. */
const MAX_TRIES = 3

export interface OutsideInit extends Scheduled {
  witnesses: JournalConfig['witnesses']
  /** Returns the node's current journal, its cosignatures, and its size when the node started. */
  current: () => { journal: Journal; cosignatures: Cosignatures; sizeAtStart: number }
  /** A witness showed a head that this node signed and has lost: the node was restored from an older copy. */
  onOtherPast: (origin: string, witness: string) => Promise<void>
  log: Log
}

interface Asked {
  readonly url: string
  readonly id: string
  readonly key: NoteKey
  /** The tree size that the witness is known to have signed. */
  old: number
  failures: number
  problem: CodedError | undefined
  /** The time of the first consecutive failure, from `performance.now()`. */
  since: number
  dueAt: number
}

/**
 * Asks witnesses outside the mesh to cosign this node's journal. They all get the same heads, so that one proof can
 * carry all their signatures.
 */
export class OutsideWitnesses {
  readonly #init: OutsideInit
  readonly #stopped = new AbortController()
  /** The witnesses that have signed since the node started. */
  readonly #heard = new Set<string>()
  #asked: Asked[] = []
  #journal: Journal | undefined
  #head: { checkpoint: Checkpoint; until: number } | undefined
  readonly #task: Task

  constructor(init: OutsideInit) {
    this.#init = init
    this.#task = ticker(init, 'ask outside witnesses', LONGEST_MS, () => this.#lookAndPlan())
  }

  start(): void {
    if (this.#init.witnesses.length > 0) this.#task.start(FIRST_MS)
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await this.#task.stop()
  }

  checks(now = performance.now()): Finding[] {
    const { witnesses } = this.#init
    const silent = this.#asked.flatMap(({ key, problem, since }) => {
      const isNews = problem !== undefined && (problem.code !== 'E_JOURNAL_WITNESS_AWAY' || now - since > AWAY_MS)
      return isNews
        ? [warning('journal witnesses', `${key.name}: ${problem.message}`, problem.hint ?? 'it is asked again')]
        : []
    })
    if (witnesses.length === 0 || silent.length > 0) return silent
    const signed = this.#asked.filter(({ old }) => old > 0).length
    return [good('journal witnesses', `${signed} of ${witnesses.length} beyond the mesh have signed`)]
  }

  /** Asks the witnesses that are due. */
  async look(now = performance.now()): Promise<void> {
    const { journal, cosignatures } = this.#init.current()
    if (journal !== this.#journal) this.#begin(journal, cosignatures)
    const due = this.#asked.filter(({ dueAt }) => dueAt <= now)
    if (journal.store.size === 0 || due.length === 0) return
    if (this.#head === undefined || this.#head.until <= now)
      this.#head = { checkpoint: await this.#newHead(), until: now + PACE_MS }
    await Promise.all(due.map((witness) => this.#ask(witness, now)))
  }

  #begin(journal: Journal, cosignatures: Cosignatures): void {
    this.#journal = journal
    this.#head = undefined
    this.#asked = this.#init.witnesses.map(({ url, key: id }) => {
      const key = parseVerifierKey(id)!
      return { url, id, key, old: cosignatures.sizeOf(id), failures: 0, problem: undefined, since: 0, dueAt: 0 }
    })
  }

  /** Prefers a head that a mesh witness has signed, if it is new to the outside witnesses. */
  async #newHead(): Promise<Checkpoint> {
    const { journal, cosignatures, sizeAtStart } = this.#init.current()
    const known = Math.max(sizeAtStart, ...this.#asked.map(({ old }) => old))
    return journal.checkpoint(cosignatures.newest > known ? cosignatures.newest : undefined)
  }

  async #ask(witness: Asked, now: number): Promise<void> {
    const { journal, cosignatures, sizeAtStart } = this.#init.current()
    try {
      // If the node was restored from an older copy, this head is still valid, whereas a later one would conflict.
      if (sizeAtStart > 0 && !this.#heard.has(witness.id)) {
        await this.#sign(witness, await journal.checkpoint(sizeAtStart))
        this.#heard.add(witness.id)
      }
      await this.#sign(witness, this.#head!.checkpoint)
      this.#heard.add(witness.id)
      Object.assign(witness, { failures: 0, problem: undefined, dueAt: this.#head!.until })
    } catch (error) {
      // A size that the witness only named is not believed beyond this attempt.
      witness.old = cosignatures.sizeOf(witness.id)
      if (witness.failures === 0) witness.since = now
      witness.problem = error instanceof CodedError ? error : new CodedError('E_JOURNAL_UNSIGNED', messageOf(error))
      witness.dueAt = now + backoffMs(witness.failures++, AGAIN_MS, LONGEST_MS)
      const { code, message: reason } = witness.problem
      this.#init.log.debug('a witness did not sign the journal', { witness: witness.key.name, code, reason })
      // A node is restored only while it is stopped. Once the witness has signed in this run, a conflict has another
      // cause.
      if (code === 'E_JOURNAL_OTHER_PAST' && !this.#heard.has(witness.id))
        await this.#seekEvidence(witness, journal, now)
    }
  }

  /** Abandoning a journal is permanent, so a refusal is not enough evidence: anything may answer at the URL. */
  async #seekEvidence(witness: Asked, journal: Journal, now: number): Promise<void> {
    for (const text of await shownBy(witness.url, journal.origin, this.#stopped.signal)) {
      if ((await lostHeadIn(text, journal)) === undefined) continue
      await this.#init.onOtherPast(journal.origin, witness.key.name)
      witness.dueAt = now
      return
    }
  }

  async #sign(witness: Asked, checkpoint: Checkpoint): Promise<void> {
    const { journal, cosignatures } = this.#init.current()
    const { size, note } = checkpoint
    for (let tries = 0; tries < MAX_TRIES; tries++) {
      const { old, key } = witness
      if (old > size) throw behind(old, size)
      const proof = await journal.store.tree.consistency(old, size)
      const answer = await askWitness(witness.url, { old, proof, checkpoint }, this.#stopped.signal)
      if ('known' in answer) {
        witness.old = answer.known
        continue
      }
      const signature = answer.signatures.find((one) => wordOf({ text: note.text, signatures: [one] }, key))
      if (signature === undefined) throw wrongKey(key)
      await cosignatures.add(witness.id, { size, signature: signatureLine(signature) })
      witness.old = size
      return
    }
    throw new CodedError('E_JOURNAL_UNSIGNED', 'it reports a different size each time that it is asked', {
      hint: 'ask its operator: another node may be continuing this journal',
    })
  }

  #lookAndPlan(): Promise<void> {
    // Only a disk failure can make this fail, and that stops the node.
    return this.look().then(
      () => this.#task.wake(Math.max(LEAST_MS, Math.min(...this.#asked.map(({ dueAt }) => dueAt)) - performance.now())),
      (error: unknown) => this.#init.log.warn('the journal cannot be shown to witnesses', { error }),
    )
  }
}

function behind(known: number, size: number): CodedError {
  return new CodedError('E_JOURNAL_OTHER_PAST', `it knows ${known} entries of this journal, which has ${size}`, {
    hint: OTHER_PAST_HINT,
  })
}

function wrongKey({ name }: NoteKey): CodedError {
  return new CodedError('E_JOURNAL_UNSIGNED', 'it signs with another key than the one in journal.witnesses', {
    hint: `ask its operator for the verifier key of ${name}`,
  })
}
