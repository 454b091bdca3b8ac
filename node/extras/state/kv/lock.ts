import { once } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { setLongTimeout } from '../../../../protocols/shared/pause.ts'
import { createClient, type Client } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { renewalPauseMs } from './cli-lease.ts'
import { grantLease, listKeys, putKey, renewLease, revokeLease, watchKeys } from './routes.ts'

const RETRY_MS = 250
const RELEASE_MS = 3_000
/** The holder gives up when this share of the TTL has passed since it sent its last successful renewal. */
const TRUSTED_SHARE = 0.8
const PASSING = /^E_(NO_QUORUM|OUTCOME_UNKNOWN|CELL_BUSY|STOPPING|TIMEOUT|NODE_|PEER_UNREACHABLE|KV_(BROKEN|SLOW))/

/**
 * A lock by etcd's recipe, so that it also excludes `etcdctl lock`. Each contender puts the key NAME/LEASE, and the
 * oldest key holds the lock. That key's create revision grows from holder to holder, which makes it a fencing token.
 */
export class Lock {
  readonly #io: Io
  readonly #prefix: string
  readonly #lease: string
  readonly #ttl: number
  readonly #lost = new AbortController()
  readonly #released = new AbortController()
  #cancelDeadline = (): void => {}

  private constructor(io: Io, name: string, { id, ttl }: { id: string; ttl: number }) {
    this.#io = io
    this.#prefix = `${name}/`
    this.#lease = id
    this.#ttl = ttl
  }

  static async open(io: Io, name: string, ttl: number): Promise<Lock> {
    const sent = performance.now()
    const lock = new Lock(io, name, await createClient(io).ask(grantLease, { ttl }))
    lock.#trustFrom(sent)
    lock.#background(lock.#keepAlive())
    return lock
  }

  /** Aborts with E_LOCK_LOST as soon as this process cannot be sure of the lock. */
  get lost(): AbortSignal {
    return this.#lost.signal
  }

  /** A command that is killed this long after `lost` has ended before the lease can expire. */
  get graceMs(): number {
    return Math.min((this.#ttl * 1000 * (1 - TRUSTED_SHARE)) / 2, 10_000)
  }

  async acquire(onWait: () => void): Promise<{ key: string; revision: number }> {
    const signal = anySignal([this.#io.signal, this.lost])
    const key = `${this.#prefix}${this.#lease}`
    await this.#retry(signal, (client) => client.ask(putKey, { key, value: '', lease: this.#lease }))
    const [own] = (await this.#retry(signal, (client) => client.ask(listKeys, { key }))).entries
    if (own === undefined) throw lostError('its key was deleted')
    const revision = own.createRevision
    this.#background(this.#guardKey(key, revision))
    const newest = { prefix: this.#prefix, sortBy: 'create', descending: true } as const
    for (let isFirst = true; ; isFirst = false) {
      const earlier = { ...newest, maxCreateRevision: revision, limit: 2, keysOnly: true }
      const { entries, revision: now } = await this.#retry(signal, (client) => client.ask(listKeys, earlier))
      if (entries[0]?.key !== key) throw lostError('its key was deleted')
      signal.throwIfAborted()
      const [, ahead] = entries
      if (ahead === undefined) return { key, revision }
      if (isFirst) onWait()
      await this.#untilDeleted(ahead, now + 1, signal)
    }
  }

  /** Waits until the lock is lost or the user interrupts, and throws the reason. */
  async untilEnded(): Promise<never> {
    const signal = anySignal([this.#io.signal, this.lost])
    if (!signal.aborted) await once(signal, 'abort')
    throw signal.reason
  }

  async release(): Promise<void> {
    this.#released.abort()
    this.#cancelDeadline()
    try {
      await this.#client(AbortSignal.timeout(RELEASE_MS)).ask(revokeLease, { id: this.#lease })
    } catch (error) {
      if (codeOf(error) !== 'E_KV_LEASE_NOT_FOUND')
        this.#io.note(`the lock could not be released; it expires within ${this.#ttl} s`)
    }
  }

  async #keepAlive(): Promise<void> {
    const { signal } = this.#released
    for (;;) {
      await delay(renewalPauseMs(this.#ttl), undefined, { signal })
      await this.#retry(signal, async (client) => {
        const sent = performance.now()
        await client.ask(renewLease, { id: this.#lease })
        if (!signal.aborted) this.#trustFrom(sent)
      })
    }
  }

  #trustFrom(sent: number): void {
    this.#cancelDeadline()
    const leftMs = sent + this.#ttl * 1000 * TRUSTED_SHARE - performance.now()
    const giveUp = (): void => this.#lost.abort(lostError('its lease could not be renewed in time'))
    this.#cancelDeadline = setLongTimeout(giveUp, Math.max(0, leftMs))
  }

  async #guardKey(key: string, createRevision: number): Promise<void> {
    const { signal } = this.#released
    for (;;) {
      const { entries, revision } = await this.#retry(signal, (client) => client.ask(listKeys, { key }))
      if (entries[0]?.createRevision !== createRevision) throw lostError('its key was deleted, or its lease has ended')
      await this.#untilDeleted({ key }, revision + 1, signal)
    }
  }

  /** Also returns when the watch breaks, so the caller must read the key again. */
  async #untilDeleted({ key, encoding }: { key: string; encoding?: 'base64' }, from: number, signal: AbortSignal) {
    try {
      for await (const { type } of this.#client(signal).rows(watchKeys, { key, encoding, from, only: 'delete' }))
        if (type === 'delete') return
    } catch {
      signal.throwIfAborted()
    }
    await delay(RETRY_MS, undefined, { signal })
  }

  async #retry<T>(signal: AbortSignal, ask: (client: Client) => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await ask(this.#client(signal))
      } catch (error) {
        signal.throwIfAborted()
        if (!PASSING.test(codeOf(error))) throw error
        await delay(RETRY_MS)
      }
    }
  }

  /** A new client finds a node that has restarted, and its signal lets it outlast an interruption. */
  #client(signal: AbortSignal): Client {
    const { flags, env, isStale } = this.#io
    return createClient({ flags, env, isStale, signal } as Io)
  }

  #background(work: Promise<void>): void {
    work.catch((error: unknown) => {
      if (this.#released.signal.aborted) return
      this.#lost.abort(codeOf(error) === 'E_LOCK_LOST' ? error : lostError(messageOf(error)))
    })
  }
}

function lostError(why: string): CodedError {
  return new CodedError('E_LOCK_LOST', `the lock was lost: ${why}`, {
    hint: 'a command that ran under the lock was ended, so check what it has left undone',
  })
}
