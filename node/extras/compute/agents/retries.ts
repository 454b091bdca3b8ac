// Decides whether a failure is the script's, and when its input is tried again.
import { backoffMs } from '../../../../protocols/shared/backoff.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { EXIT } from '../../../base/host/error-kinds.ts'
import { kindOf } from '../../../base/host/errors.ts'

/** The pauses between the three tries of an input. */
const RETRY_MS = [1000, 4000]
/** Content that nobody has looks like content that is late, and must not hold up a mailbox for ever. */
const TIMEOUT_MS = 300_000
const MAX_PAUSE_MS = { outage: 2000, unavailable: 30_000 }
const OUTAGES = [
  'E_NO_QUORUM',
  'E_OUTCOME_UNKNOWN',
  'E_CELL_BUSY',
  'E_CELL_CLOCK',
  'E_CELL_SPLIT',
  'E_RAFT_DROPPED',
  'E_NAME_KEY',
  'E_STOPPING',
  'E_STORAGE_CLOSED',
]
const UNAVAILABLE_EXITS: number[] = [EXIT.unreachable, EXIT.unhealthy, EXIT.timeout, EXIT.io]

/** In an `outage` the cell or the node does not work. `unavailable` means that something else is absent or busy. */
export type Blame = 'script' | 'outage' | 'unavailable'

/** A step failed, and its script may not be at fault. */
export class HinderedStep extends CodedError {
  readonly blame: Blame

  constructor(message: string, blame: Blame = 'unavailable') {
    super('E_AGENT_FAILED', message.toWellFormed())
    this.blame = blame
  }
}

export function blameOf(error: unknown): Blame {
  if (error instanceof HinderedStep) return error.blame
  const code = codeOf(error)
  if (OUTAGES.includes(code)) return 'outage'
  const { exit, status } = kindOf(error)
  const isUnavailable = UNAVAILABLE_EXITS.includes(exit) || status === 502 || status === 503
  return isUnavailable || code === 'E_CONTENT_NOT_FOUND' ? 'unavailable' : 'script'
}

interface Attempts {
  /** The failures that count, and those that do not. */
  tries: number
  waits: number
  /** When the wait for something unavailable began. */
  since: number
  notBefore: number
}

/** The failed attempts of an agent's inputs. They are kept in memory, so a new owner begins again. */
export class Retries {
  readonly #byInput = new Map<string, Attempts>()

  notBefore(input: string): number {
    return this.#byInput.get(input)?.notBefore ?? 0
  }

  forget(input: string): void {
    this.#byInput.delete(input)
  }

  /** Records a failure. @returns false if the input has used up its tries */
  failed(input: string, blame: Blame, now: number): boolean {
    const attempts = this.#byInput.get(input) ?? { tries: 0, waits: 0, since: now, notBefore: 0 }
    // A timer that was cancelled between two tries never comes back.
    for (const [other, { notBefore }] of this.#byInput) if (notBefore + TIMEOUT_MS < now) this.forget(other)
    if (blame === 'outage') attempts.since = now
    const counts = blame === 'script' || now - attempts.since > TIMEOUT_MS
    const pauseMs = counts ? RETRY_MS[attempts.tries++] : backoffMs(attempts.waits++, 250, MAX_PAUSE_MS[blame])
    if (pauseMs === undefined) this.forget(input)
    else this.#byInput.set(input, { ...attempts, notBefore: now + pauseMs })
    return pauseMs !== undefined
  }
}
