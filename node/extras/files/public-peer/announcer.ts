import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { backoffMs } from '../../../../protocols/shared/backoff.ts'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import type { Announcement } from '../gateway/index.ts'

const AT_ONCE = 8
export const ATTEMPT_MS = 180_000
export const FIRST_RETRY_MS = 2000
export const LAST_RETRY_MS = 600_000

/** An IPNS name whose record the DHT should hold. */
export interface Subject {
  /** `/ipns/KEY` */
  name: string
  /** When this changes, the subject is announced again at once. */
  version: string
  announce(signal: AbortSignal): Promise<{ peers: number; renewInMs: number }>
}

interface State extends Announcement {
  version: string
  failures: number
  dueAt: number
  isRunning: boolean
}

/** Announces each subject when it appears, when it changes, and before its record expires. It keeps nothing on disk. */
export class Announcer {
  readonly #now: () => number
  readonly #stopped = new AbortController()
  readonly #running = new Set<Promise<void>>()
  #states = new Map<string, State>()
  /** The subjects that are due, with the most urgent one last. */
  #queue: Subject[] = []

  constructor(now = () => performance.now()) {
    this.#now = now
  }

  stateOf(name: string): Announcement {
    const { peers = 0, problem = null } = this.#states.get(name) ?? {}
    return { peers, problem }
  }

  /** Makes these the subjects. New and changed ones go first, in the given order. @param canSend - false only takes note */
  update(subjects: readonly Subject[], canSend: boolean): void {
    const before = this.#states
    this.#states = new Map()
    for (const { name, version } of subjects) {
      const state = before.get(name) ?? {
        version: '',
        peers: 0,
        problem: null,
        failures: 0,
        dueAt: 0,
        isRunning: false,
      }
      if (state.version !== version && !state.isRunning)
        Object.assign(state, { version, peers: 0, problem: null, failures: 0, dueAt: 0 })
      this.#states.set(name, state)
    }
    const now = this.#now()
    const stateOf = ({ name }: Subject): State => this.#states.get(name)!
    this.#queue = (canSend ? subjects : [])
      .filter((one) => !stateOf(one).isRunning && stateOf(one).dueAt <= now)
      .sort((one, other) => stateOf(one).dueAt - stateOf(other).dueAt)
      .reverse()
    this.#fill()
  }

  async stop(): Promise<void> {
    this.#queue = []
    this.#stopped.abort()
    await Promise.all(this.#running)
  }

  #fill(): void {
    while (this.#running.size < AT_ONCE && this.#queue.length > 0 && !this.#stopped.signal.aborted) {
      const run = this.#attempt(this.#queue.pop()!).finally(() => {
        this.#running.delete(run)
        this.#fill()
      })
      this.#running.add(run)
    }
  }

  async #attempt(subject: Subject): Promise<void> {
    const state = this.#states.get(subject.name)!
    const timeout = AbortSignal.timeout(ATTEMPT_MS)
    state.isRunning = true
    try {
      const { peers, renewInMs } = await subject.announce(anySignal([this.#stopped.signal, timeout]))
      Object.assign(state, { peers, problem: null, failures: 0, dueAt: this.#now() + renewInMs })
    } catch (error) {
      state.problem = timeout.aborted ? 'the DHT did not answer in time' : messageOf(error)
      state.dueAt = this.#now() + backoffMs(state.failures++, FIRST_RETRY_MS, LAST_RETRY_MS)
    } finally {
      state.isRunning = false
    }
  }
}
