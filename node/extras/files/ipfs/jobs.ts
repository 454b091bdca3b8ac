import { setTimeout as delay } from 'node:timers/promises'
import { peerIdFromString } from '@libp2p/peer-id'
import { pinOf, requestOf, type AgreedPin } from '../../../../consensus/cell-state/index.ts'
import { backoffMs } from '../../../../protocols/shared/backoff.ts'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import {
  changesMarks,
  cidsOfMark,
  current,
  isWhollyPublic,
  marksSweep,
  outsideMarkOf,
  outsideMarks,
  outsideSet,
  publicMarks,
  publicSet,
  unclaimedMarks,
  type OutsideMark,
} from '../../../files/pins/index.ts'
import { Task } from '../../../base/host/task.ts'
import { ownWork } from '../../../base/http/caller.ts'
import { Job, type JobParts } from './job.ts'

const ATTEMPTS_AT_ONCE = 4
const FIRST_RETRY_MS = 2000
const LAST_RETRY_MS = 600_000
/** Another holder takes over when it has not been connected to the fetching node for this long. */
const TAKE_OVER_MS = 60_000
/** The fetching node need not be a holder, so it keeps the blocks this long for those that copy from it. */
const LINGER_MS = 600_000
const SWEPT_AT_ONCE = 64

/** Runs a job for each agreed pin that this node is to fetch from outside. */
export class Jobs {
  readonly #parts: JobParts
  readonly #self: string
  readonly #running = new Map<string, { request: string; ended: AbortController }>()
  readonly #ends = new Set<Promise<void>>()
  readonly #attempts = new Set<Promise<unknown>>()
  readonly #absentSince = new Map<string, number>()
  #unsubscribe: (() => void) | undefined
  readonly #task: Task
  /** Whether a mark may need work although the agreed state does not change. */
  #isPending = true

  constructor(parts: JobParts) {
    this.#parts = parts
    this.#self = parts.node.membership.self.peerId
    const task = { name: 'outside pins', everyMs: 2000, run: () => this.#reconcile(), isNeeded: () => this.#isPending }
    this.#task = new Task(task, parts.node.scheduler)
  }

  start(): void {
    const { cell } = this.#parts
    const changed = (): void => this.#task.wake()
    this.#task.start()
    this.#unsubscribe = cell.subscribe((keys) => changesMarks(cell.tree, keys) && changed(), changed)
  }

  async stop(): Promise<void> {
    this.#unsubscribe?.()
    const stopped = this.#task.stop()
    for (const { ended } of this.#running.values()) ended.abort()
    await Promise.all([stopped, ...this.#ends])
  }

  /** Makes the jobs match the agreed marks, and proposes the changes of marks that are due. */
  async #reconcile(): Promise<void> {
    const { cell } = this.#parts
    const { tree } = cell
    const marks = [...outsideMarks.entries(tree)]
    const ended = [...marks, ...publicMarks.entries(tree)].filter(([key, mark]) => !current(tree, key, mark))
    const live = marks.filter(([key, mark]) => current(tree, key, mark))
    const open = live.filter(([key, mark]) => !key.startsWith('@') && isOpen(mark, pinOf(tree, key)!))
    const versions = live.flatMap(([key, mark]) => (key.startsWith('@') ? this.#unmarkedVersions(key, mark) : []))
    const unclaimed = unclaimedMarks(tree)
    this.#isPending = unclaimed.length + ended.length + open.length + versions.length > 0
    for (const [cid, job] of this.#running) {
      const mark = outsideMarkOf(tree, cid)
      if (mark === undefined || job.request !== requestKey(mark, pinOf(tree, cid)!)) job.ended.abort()
    }
    for (const [cid, mark] of open) if (mark.by === this.#self) this.#begin(cid, mark, pinOf(tree, cid)!)
    for (const [cid, mark] of [...versions, ...open.filter(([, { by }]) => by !== this.#self)])
      if (this.#isFetcher(mark.by, pinOf(tree, cid)!))
        await cell.submit(requestOf(outsideSet, { key: cid, mark: { by: this.#self, maxBytes: mark.maxBytes } }))
    // The stored state may have a mark whose claim has ended. It must go before it could apply to a new claim.
    if (cell.isLeader && unclaimed[0] !== undefined && unclaimedMarks(cell.tree).includes(unclaimed[0]))
      await cell.submit(requestOf(publicSet, { key: unclaimed[0], mark: null }))
    if (ended.length > 0 && cell.isLeader)
      await cell.submit(requestOf(marksSweep, { keys: ended.slice(0, SWEPT_AT_ONCE).map(([key]) => key) }))
  }

  /** A foreign name may point to the cell's own public content, which must not become restricted by that. */
  #unmarkedVersions(key: string, mark: OutsideMark): (readonly [string, OutsideMark])[] {
    const { tree } = this.#parts.cell
    return cidsOfMark(tree, key)
      .filter((cid) => pinOf(tree, cid) && !outsideMarkOf(tree, cid) && !isWhollyPublic(tree, cid))
      .map((cid) => [cid, mark])
  }

  #isFetcher(by: string, { allocations }: AgreedPin): boolean {
    const { node, sources } = this.#parts
    if (by === this.#self) return true
    if (node.network.libp2p.getConnections(peerIdFromString(by)).length > 0) this.#absentSince.delete(by)
    else if (!this.#absentSince.has(by)) this.#absentSince.set(by, performance.now())
    const absentMs = performance.now() - (this.#absentSince.get(by) ?? Infinity)
    // The holders take turns, since the first may have no sources.
    const turn = allocations.filter((holder) => holder !== by).indexOf(this.#self) + 1
    return !sources.isEmpty && turn > 0 && absentMs > turn * TAKE_OVER_MS
  }

  #begin(cid: string, mark: OutsideMark, pin: AgreedPin): void {
    if (this.#running.has(cid)) return
    const ended = new AbortController()
    this.#running.set(cid, { request: requestKey(mark, pin), ended })
    const end = this.#run(cid, mark, pin, ended.signal)
      .catch(() => undefined)
      .finally(() => {
        this.#ends.delete(end)
        this.#running.delete(cid)
        this.#task.wake()
      })
    this.#ends.add(end)
  }

  /** Rejects only when the signal aborts. */
  async #run(cid: string, mark: OutsideMark, pin: AgreedPin, signal: AbortSignal): Promise<void> {
    const { node } = this.#parts
    const lease = node.content.local.hold()
    const job = new Job(this.#parts, cid, mark, { isDirect: pin.mode === 'direct', lease })
    const log = node.log.forComponent('kairos:ipfs')
    const failed = (error: unknown): boolean => {
      signal.throwIfAborted()
      log.warn('the cell did not take the report of a fetch', { cid, code: codeOf(error), reason: messageOf(error) })
      return false
    }
    try {
      for (let attempt = 0; !(await this.#inTurn(job, signal).catch(failed)); attempt++)
        await delay(backoffMs(attempt, FIRST_RETRY_MS, LAST_RETRY_MS), undefined, { signal })
      // Holders that gave up while the sources were slow would otherwise wait for their next retry.
      await node.operations.pins.recover(cid, { local: false }, ownWork(signal)).catch(() => undefined)
      if (!pin.allocations.includes(this.#self)) await delay(LINGER_MS, undefined, { signal })
    } finally {
      lease.release()
    }
  }

  async #inTurn(job: Job, signal: AbortSignal): Promise<boolean> {
    while (this.#attempts.size >= ATTEMPTS_AT_ONCE) await Promise.race(this.#attempts)
    signal.throwIfAborted()
    const attempt = job.attempt(signal)
    const place: Promise<unknown> = attempt.catch(() => undefined).then(() => this.#attempts.delete(place))
    this.#attempts.add(place)
    return attempt
  }
}

function isOpen({ report }: OutsideMark, { mode }: AgreedPin): boolean {
  return report === null || /^(fetching|retrying)$/.test(report.state) || report.isDirect !== (mode === 'direct')
}

function requestKey({ asked }: OutsideMark, { mode }: AgreedPin): string {
  return `${asked} ${mode}`
}
