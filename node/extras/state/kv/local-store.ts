import { setImmediate as nextTurn } from 'node:timers/promises'
import * as kv from '../../../../consensus/kv/index.ts'
import { codeOf, type CodedError } from '../../../../protocols/shared/errors.ts'
import type { AttestingState } from '../../../mesh/cell/index.ts'
import type { WallClock } from '../../../base/host/wall-clock.ts'
import { checkRange, checkRequest, compactedError, isOperation, kvError, leavesOf } from './check.ts'
import { LeaseTimers } from './lease-timers.ts'
import { Proposer } from './proposer.ts'
import { Responder } from './responses.ts'
import type { Answers, Call, LeaseState, Store, StoreStatus, Watch, WatchRequest } from './types.ts'
import { WatchHub } from './watch-hub.ts'
import { KEY_DEADLINES, restartKeys, writeWhileUnconfirmed } from './unconfirmed-expiry.ts'

const EXPIRED_AT_ONCE = 256
const MAINTAIN_MS = 250
const RESTING_MS = 1000
/** Fewer rows of replaced values are not worth a command. The next compaction removes them. */
const LEAST_DISCARDED_ROWS = 512

/** The disk under the store. */
export interface Disk {
  readonly isFull: boolean
  /** Called after each change of the store. */
  noteSize?(): void
  /** @throws {CodedError} E_DISK_FULL, without a call of `write` */
  write<T>(bytes: number, write: () => Promise<T>): Promise<T>
}

/** Throws to refuse values before they are proposed. */
export type Validate = (puts: { key: Uint8Array; value: Uint8Array }[]) => Promise<void>
type Cell = Pick<AttestingState, 'tree' | 'applied' | 'read' | 'submit' | 'subscribe' | 'isLeader' | 'leadership'>

/** The keys of the cell on a full node. */
export class LocalStore implements Store {
  readonly hub: WatchHub
  disk: Disk = { isFull: false, write: (_bytes, write) => write() }
  readonly #cell: Cell
  readonly #clock: WallClock
  readonly #validate: Validate
  readonly #proposer: Proposer
  readonly #timers: LeaseTimers
  #view: kv.KeyView
  #maintainedIndex = 0
  #isResting = false
  #leadership = ''
  #hadLeader = true
  /** The last compacted revision whose replaced values have been discarded. */
  #discarded = -1
  #unsubscribe = (): void => undefined

  constructor(cell: Cell, clock: WallClock, validate: Validate, quotaBytes: number, timers = new LeaseTimers()) {
    this.#cell = cell
    this.#clock = clock
    this.#validate = validate
    this.#timers = timers
    this.#proposer = new Proposer(cell, clock.now, quotaBytes)
    this.#view = new kv.KeyView(cell.tree)
    this.hub = new WatchHub(() => this.view)
  }

  get view(): kv.KeyView {
    const { tree } = this.#cell
    return this.#view.tree === tree ? this.#view : (this.#view = new kv.KeyView(tree))
  }

  start(): void {
    const changed = (names?: readonly string[]): void => {
      this.#timers.update(this.view, this.#cell.applied, names)
      this.hub.advance(names === undefined)
      this.disk.noteSize?.()
    }
    this.#unsubscribe = this.#cell.subscribe(changed, changed, true)
    changed()
  }

  stop(): void {
    this.#unsubscribe()
    this.hub.stop()
  }

  async call<C extends Call>(call: C, subject?: string, mayList = false): Promise<Answers[C['type']]> {
    try {
      return (await this.#answer(call, subject, mayList)) as Answers[C['type']]
    } catch (error) {
      // The state machine gives only the code.
      if (codeOf(error) === 'E_KV_COMPACTED' && (error as CodedError).hint === undefined)
        throw compactedError(this.view.meta.compacted)
      throw error instanceof kv.Refusal ? kvError(error.code) : error
    }
  }

  watch(request: WatchRequest, signal: AbortSignal): Watch {
    checkRange(request)
    return this.hub.watch(request, signal)
  }

  status(): StoreStatus {
    const { revision, compacted, keys, bytes, eventBytes: historyBytes, leases } = this.view.meta
    const [{ keys: maxKeys, valueBytes }, { quotaBytes }] = [kv.LIMITS, this.#proposer]
    const isFull = keys >= maxKeys || bytes > quotaBytes - Math.min(valueBytes, quotaBytes / 100) || this.disk.isFull
    const compactRevision = Math.max(0, compacted)
    return { revision, compactRevision, keys, bytes, historyBytes, leases, isFull, maxKeys, quotaBytes }
  }

  /** No TTL is shorter than the long pause, so a new one ends on time too. */
  get maintainEveryMs(): number {
    return this.#isResting ? RESTING_MS : MAINTAIN_MS
  }

  /** On the leader, checkpoints and expires leases, and sweeps keys and history. Call this after each `maintainEveryMs`. */
  async maintain(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const { term, leader } = this.#cell.leadership
      if (this.#leadership !== `${term}/${leader}` || leader === 0) this.#timers.restart(this.#cell.applied)
      this.#leadership = `${term}/${leader}`
      const now = this.#clock.earliest()
      const isRestarting = this.#clock.deadlines.areDue(KEY_DEADLINES)
      const isUnchanged = this.#maintainedIndex === this.#cell.applied
      this.#maintainedIndex = this.#cell.applied
      this.#isResting = isUnchanged && this.view.meta.leases === 0 && !kv.needsSweep(this.view, now + 2 * RESTING_MS)
      if (!this.#cell.isLeader) return
      const requests = this.#timers.due(this.view, EXPIRED_AT_ONCE)
      if (!isRestarting && !this.#isResting && kv.needsSweep(this.view, now)) requests.push({ type: 'sweep' })
      if (requests.length === 0) return
      await Promise.all(requests.map((request) => this.#proposer.propose(request).catch(unlessHarmless)))
    }
  }

  /** Lets the keys that were written while the clock was unconfirmed live from the end of that unconfirmed span. */
  async restartExpiry(): Promise<void> {
    if (this.#clock.deadlines.areDue(KEY_DEADLINES)) await restartKeys(this.#parts)
  }

  get #parts() {
    return { cell: this.#cell, clock: this.#clock, proposer: this.#proposer }
  }

  /** Whether deleted keys or compacted history still wait to be removed from the state. */
  get needsSweep(): boolean {
    return kv.needsSweep(this.view, 0)
  }

  /** Removes from the state all that deletions and compactions have made unreadable. Any member may call this. */
  async purge(signal: AbortSignal): Promise<void> {
    const { compacted, revision } = this.view.meta
    // Writers may keep adding work, so the sweeps end when the history of this moment is gone.
    while (this.needsSweep && this.view.meta.kept <= revision) {
      signal.throwIfAborted()
      // A sweep also deletes expired keys, so it must wait until their deadlines are right.
      if (this.#clock.deadlines.areDue(KEY_DEADLINES))
        throw kvError('E_CELL_BUSY', 'the node is correcting the deadlines of keys', 'try again in a moment')
      await this.#proposer.propose({ type: 'sweep' })
    }
    if (this.#discarded === compacted) return
    for (let from: string | undefined = ''; from !== undefined;) {
      signal.throwIfAborted()
      const { rows, next } = kv.replacedValues(this.view, from)
      await (rows < LEAST_DISCARDED_ROWS ? nextTurn() : this.#proposer.discard(from))
      from = next
    }
    this.#discarded = compacted
  }

  /** Call this every five seconds. An election between two calls does not end the watches that require a leader. */
  notifyWatchers(): void {
    const hasLeader = this.#cell.leadership.leader !== 0
    this.hub.notify(hasLeader || this.#hadLeader)
    this.#hadLeader = hasLeader
  }

  async #answer(call: Call, subject: string | undefined, mayList: boolean): Promise<Answers[Call['type']]> {
    if (call.type === 'status') return this.status()
    if (call.type === 'advance') {
      await this.#cell.read()
      if (this.view.meta.revision < call.revision) await this.#proposer.advance(call.revision)
      return { revision: this.view.meta.revision }
    }
    if (call.type === 'leases' || call.type === 'timeToLive') {
      await this.#cell.read()
      const { view } = this
      if (call.type === 'timeToLive') return this.#timeToLive(view, call, subject)
      const own = view.leases().filter(([, [, owner]]) => subject === undefined || owner === subject)
      return { revision: view.meta.revision, leases: Array.from(own, ([id]) => id) }
    }
    checkRequest(call)
    if (isOperation(call)) return new Responder(mayList).respond(await this.#operate(call, subject))
    const { view } = await this.#proposer.propose(call, subject)
    return call.type === 'grant' || call.type === 'renew' ? leaseState(view, call.id) : { revision: view.meta.revision }
  }

  async #operate(operation: kv.Operation, subject: string | undefined): Promise<kv.Step> {
    const leaves = operation.type === 'txn' ? [...leavesOf(operation)] : [operation]
    if (leaves.some(({ type }) => type === 'put' || type === 'deleteRange')) {
      const puts = leaves.filter((leaf) => leaf.type === 'put').filter(({ ignoreValue }) => !ignoreValue)
      await this.#validate(puts.map(({ key, value = new Uint8Array(0) }) => ({ key, value })))
      const bytes = puts.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0)
      const propose = async (): Promise<kv.Step> =>
        puts.some(({ ttl }) => ttl !== undefined) && this.#clock.isUnconfirmed
          ? writeWhileUnconfirmed(this.#parts, operation, subject)
          : (await this.#proposer.propose(operation, subject)).step!
      return bytes === 0 ? propose() : this.disk.write(bytes, propose)
    }
    const ranges = leaves.filter((leaf) => leaf.type === 'range')
    if (ranges.length === 0 || !ranges.every(({ serializable }) => serializable)) await this.#cell.read()
    return new kv.Transaction(this.view).run(operation)
  }

  #timeToLive(view: kv.KeyView, { id, keys }: Call & { type: 'timeToLive' }, subject?: string): LeaseState {
    const lease = kv.ownLease(view, id, subject)
    const present = keys ? view.keysOfLease(id).filter((key) => view.hiddenAt(key) === undefined) : []
    return {
      ...leaseState(view, id),
      ttl: Math.floor(this.#timers.remainingMs(lease) / 1000),
      keys: present.map(kv.bytesOfKey),
    }
  }
}

/** A client may revoke a lease just as it expires. */
function unlessHarmless(error: unknown): void {
  if (codeOf(error) !== 'E_KV_LEASE_NOT_FOUND') throw error
}

function leaseState(view: kv.KeyView, id: kv.LeaseId): LeaseState {
  const [ttl] = view.lease(id)!
  return { revision: view.meta.revision, id, ttl, grantedTtl: ttl, keys: [] }
}
