import { kairos, RECOVER, suggest } from '../../protocols/shared/advice.ts'
import { CodedError } from '../../protocols/shared/errors.ts'
import type { Applied } from './ports.ts'

interface Pending {
  readonly id: string
  readonly command: Uint8Array
  readonly deadline: number
  /** When the engine last accepted the command; undefined if it never did. */
  sentAt: number | undefined
  isQueued: boolean
  readonly resolve: (applied: Applied) => void
  readonly reject: (error: CodedError) => void
}

/** The limit on commands in flight. Further commands are refused. */
const MAX_PROPOSALS = 8192
/** The limits of one batch of commands for the engine. Each command still becomes its own entry. */
const MAX_BATCH_BYTES = 1 << 19
const MAX_BATCH = 512
const NONE: readonly Pending[] = []

/** Commands that wait for their results. Each has an id, so that a retried command is applied only once. */
export class Proposals {
  readonly #pending = new Map<string, Pending>()
  #unsent: Pending[] = []

  get isEmpty(): boolean {
    return this.#pending.size === 0
  }

  /** @throws CodedError E_CELL_BUSY if too many commands are pending */
  add(id: string, command: Uint8Array, deadline: number): Promise<Applied> {
    const known = this.#pending.get(id)
    if (known !== undefined) throw new CodedError('E_CELL_BUSY', `the command ${id} is already under way`)
    if (this.#pending.size >= MAX_PROPOSALS) {
      throw new CodedError('E_CELL_BUSY', `${MAX_PROPOSALS} commands are already waiting`, {
        hint: 'try again in a moment',
      })
    }
    const { promise, resolve, reject } = Promise.withResolvers<Applied>()
    const pending: Pending = { id, command, deadline, sentAt: undefined, isQueued: true, resolve, reject }
    this.#pending.set(id, pending)
    this.#unsent.push(pending)
    return promise
  }

  /** Returns the next commands for the engine. The caller must call {@link sent} if the engine accepts them. */
  nextBatch(): readonly Pending[] {
    if (this.#unsent.length === 0) return NONE
    const batch: Pending[] = []
    let bytes = 0
    for (const pending of this.#unsent) {
      bytes += pending.command.length
      if (batch.length > 0 && (bytes > MAX_BATCH_BYTES || batch.length === MAX_BATCH)) break
      batch.push(pending)
    }
    return batch
  }

  sent(batch: readonly Pending[], now: number): void {
    for (const pending of batch) {
      pending.sentAt = now
      pending.isQueued = false
    }
    this.#unsent.splice(0, batch.length)
  }

  /** Resolves the proposal of an applied entry. Commands that other members proposed are ignored. */
  applied(result: Applied): void {
    const pending = result.commandId === undefined ? undefined : this.#pending.get(result.commandId)
    if (pending === undefined) return
    this.#forget(pending)
    pending.resolve(result)
  }

  /** Queues unanswered commands again, because they may have been lost on the way to the leader. */
  retry(now: number, afterMs: number): void {
    for (const pending of this.#pending.values()) {
      if (pending.isQueued || now - (pending.sentAt ?? now) < afterMs) continue
      pending.isQueued = true
      this.#unsent.push(pending)
    }
  }

  /** Fails the commands whose deadline has passed. */
  expire(now: number): void {
    for (const pending of this.#pending.values()) if (pending.deadline <= now) this.#fail(pending)
  }

  failAll(): void {
    for (const pending of this.#pending.values()) this.#fail(pending)
  }

  #fail(pending: Pending): void {
    this.#forget(pending)
    pending.reject(pending.sentAt === undefined ? noQuorum('the command was not applied') : outcomeUnknown())
  }

  #forget(pending: Pending): void {
    this.#pending.delete(pending.id)
    if (pending.isQueued) this.#unsent = this.#unsent.filter((other) => other !== pending)
  }
}

export function noQuorum(what: string): CodedError {
  return new CodedError('E_NO_QUORUM', `the cell has no leader that a majority follows; ${what}`, {
    hint: suggest`${kairos('cell status')} shows which members are missing; start them, or wait for an election. Meanwhile, reads work with --stale. If a majority is lost for good, run ${RECOVER}`,
  })
}

function outcomeUnknown(): CodedError {
  return new CodedError('E_OUTCOME_UNKNOWN', 'no answer in time: the command may or may not have been applied', {
    hint: 'check whether it took effect before you try again',
  })
}
