import * as kv from '../../../consensus/kv/index.ts'
import { codeOf } from '../../../protocols/shared/errors.ts'
import type { AttestingState } from '../../mesh/cell/index.ts'
import { checkRange, checkRequest, compactedError, isOperation, kvError, leavesOf } from './check.ts'
import { LeaseTimers } from './lease-timers.ts'
import { Proposer } from './proposer.ts'
import { Responder } from './responses.ts'
import type { Answers, Call, LeaseState, Store, StoreStatus, Watch, WatchRequest } from './types.ts'
import { WatchHub } from './watch-hub.ts'

const EXPIRED_AT_ONCE = 64

/** Throws to refuse values before they are proposed. */
type Validate = (puts: { key: Uint8Array; value: Uint8Array }[]) => Promise<void>
type Cell = Pick<AttestingState, 'tree' | 'read' | 'submit' | 'subscribe' | 'isLeader' | 'leadership'>

/** The keys of the cell on a full node. */
export class LocalStore implements Store {
  readonly hub: WatchHub
  readonly #cell: Cell
  readonly #now: () => number
  readonly #validate: Validate
  readonly #proposer: Proposer
  readonly #timers: LeaseTimers
  #leadership = ''
  #hadLeader = true
  #unsubscribe = (): void => undefined

  constructor(cell: Cell, now: () => number, validate: Validate, timers = new LeaseTimers()) {
    this.#cell = cell
    this.#now = now
    this.#validate = validate
    this.#timers = timers
    this.#proposer = new Proposer(cell, now)
    this.hub = new WatchHub(() => cell.tree)
  }

  get view(): kv.KeyView {
    return new kv.KeyView(this.#cell.tree)
  }

  start(): void {
    const changed = (names?: readonly string[]): void => {
      this.#timers.update(this.view, names)
      this.hub.advance(names === undefined)
    }
    this.#unsubscribe = this.#cell.subscribe(changed, changed)
    changed()
  }

  stop(): void {
    this.#unsubscribe()
    this.hub.stop()
  }

  async call<C extends Call>(call: C, subject?: string): Promise<Answers[C['type']]> {
    try {
      return (await this.#answer(call, subject)) as Answers[C['type']]
    } catch (error) {
      if (codeOf(error) === 'E_KV_COMPACTED') throw compactedError(this.view.meta.compacted)
      throw error instanceof kv.Refusal ? kvError(error.code) : error
    }
  }

  watch(request: WatchRequest, signal: AbortSignal): Watch {
    checkRange(request)
    return this.hub.watch(request, signal)
  }

  status(): StoreStatus {
    const { revision, compacted, keys, bytes, eventBytes, leases } = this.view.meta
    const isFull = keys >= kv.MAX_KEYS || bytes > kv.MAX_STORE_BYTES - kv.MAX_VALUE_BYTES
    return { revision, compactRevision: Math.max(0, compacted), keys, bytes, historyBytes: eventBytes, leases, isFull }
  }

  /** On the leader, expires leases and keys and removes compacted history. Call this several times a second. */
  async maintain(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const { term, leader } = this.#cell.leadership
      if (this.#leadership !== `${term}/${leader}` || leader === 0) this.#timers.restart()
      this.#leadership = `${term}/${leader}`
      if (!this.#cell.isLeader) return
      const expired = this.#timers.expired().take(EXPIRED_AT_ONCE)
      const requests = Array.from(expired, (lease): kv.Request => ({ type: 'revoke', ...lease }))
      if (kv.needsSweep(this.view, this.#now())) requests.push({ type: 'sweep' })
      if (requests.length === 0) return
      await Promise.all(requests.map((request) => this.#proposer.propose(request).catch(unlessRevoked)))
    }
  }

  /** Call this every five seconds. An election between two calls does not end the watches that require a leader. */
  notifyWatchers(): void {
    const hasLeader = this.#cell.leadership.leader !== 0
    this.hub.notify(hasLeader || this.#hadLeader)
    this.#hadLeader = hasLeader
  }

  async #answer(call: Call, subject: string | undefined): Promise<Answers[Call['type']]> {
    if (call.type === 'status') return this.status()
    if (call.type === 'leases' || call.type === 'timeToLive') {
      await this.#cell.read()
      const { view } = this
      if (call.type === 'timeToLive') return this.#timeToLive(view, call, subject)
      const own = view.leases().filter(([, [, owner]]) => subject === undefined || owner === subject)
      return { revision: view.meta.revision, leases: Array.from(own, ([id]) => id) }
    }
    checkRequest(call)
    if (isOperation(call)) return new Responder().respond(await this.#operate(call, subject))
    const { view } = await this.#proposer.propose(call, subject)
    return call.type === 'grant' || call.type === 'renew' ? leaseState(view, call.id) : { revision: view.meta.revision }
  }

  async #operate(operation: kv.Operation, subject: string | undefined): Promise<kv.Step> {
    const leaves = [...leavesOf(operation)]
    if (leaves.some(({ type }) => type === 'put' || type === 'deleteRange')) {
      const puts = leaves.filter((leaf) => leaf.type === 'put').filter(({ ignoreValue }) => !ignoreValue)
      await this.#validate(puts.map(({ key, value = new Uint8Array(0) }) => ({ key, value })))
      return (await this.#proposer.propose(operation, subject)).step!
    }
    const ranges = leaves.filter((leaf) => leaf.type === 'range')
    if (ranges.length === 0 || !ranges.every(({ serializable }) => serializable)) await this.#cell.read()
    return new kv.Transaction(this.view).run(operation)
  }

  #timeToLive(view: kv.KeyView, { id, keys }: Call & { type: 'timeToLive' }, subject?: string): LeaseState {
    const [ttl] = kv.ownLease(view, id, subject)
    return {
      ...leaseState(view, id),
      ttl: this.#timers.remainingSeconds(id) ?? ttl,
      keys: keys ? view.keysOfLease(id).map(kv.bytesOfKey) : [],
    }
  }
}

/** A client may revoke a lease just as it expires. */
function unlessRevoked(error: unknown): void {
  if (codeOf(error) !== 'E_KV_LEASE_NOT_FOUND') throw error
}

function leaseState(view: kv.KeyView, id: kv.LeaseId): LeaseState {
  const [ttl] = view.lease(id)!
  return { revision: view.meta.revision, id, ttl, grantedTtl: ttl, keys: [] }
}
