import { CID } from 'multiformats/cid'
import { backoffMs, jittered } from '../../../../protocols/shared/backoff.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import { RetryTimes, TaskQueue } from './queue.ts'
import { isForGood, isRefusal, reasonOf } from './reasons.ts'
import { newTask, trackedOf, type PinOperation, type Running, type Task } from './task.ts'
import { TRACKER_LIMITS, type Tracked, type TrackerInit, type TrackerLimits, type Wanted } from './types.ts'

const LOOK_MS = 500

/**
 * Brings this node's pins to their wanted state. It fetches and pins, unpins, and retries later.
 *
 * Only pins that are not yet in their wanted state are in memory. New pins come before failed ones, which have few
 * slots. A pin that gets no blocks gives its slot to the next and keeps waiting. If too many wait, the one that has
 * waited longest ends and is retried later. Unavailable content therefore never blocks content that is available.
 */
export class Tracker {
  readonly #init: TrackerInit
  readonly #limits: TrackerLimits
  readonly #now: () => number
  readonly #tasks = new Map<string, Task>()
  readonly #fresh = new TaskQueue()
  readonly #again = new TaskQueue()
  readonly #unpins = new TaskQueue()
  readonly #retries = new RetryTimes()
  readonly #running = new Set<Task>()
  readonly #ends = new Set<Promise<void>>()
  #timer: NodeJS.Timeout | undefined
  #isStopped = false

  constructor(init: TrackerInit) {
    this.#init = init
    this.#limits = { ...TRACKER_LIMITS, ...init.limits }
    this.#now = init.now ?? machineTime
  }

  /** Asks this node to hold a pin. Nothing happens if it already does. */
  want(pin: Wanted): void {
    this.#aim(pin, 'pin')
  }

  /** This node is to hold it no more. */
  drop(cid: string): void {
    this.#aim(this.#tasks.get(cid)?.pin ?? { cid, mode: 'recursive', priority: 0, origins: [] }, 'unpin')
  }

  /** The number of pins in memory. */
  get size(): number {
    return this.#tasks.size
  }

  /** Forgets a failed pin, so that it takes no memory. The caller must want it again later. */
  forget(cid: string): void {
    const task = this.#tasks.get(cid)
    if (task?.state !== 'failed') return
    this.#retries.delete(task)
    this.#tasks.delete(cid)
  }

  /** Counts the first attempts and unpins that are queued with at least this priority. */
  queued(priority = 0): number {
    return this.#fresh.ahead(priority) + this.#unpins.ahead(priority)
  }

  /** @returns undefined if the pin is in its wanted state */
  statusOf(cid: string): Tracked | undefined {
    const task = this.#tasks.get(cid)
    return task && trackedOf(task, this.#now())
  }

  /** Aborts when the pin reaches its wanted state. @returns undefined if it is in that state already */
  doneSignal(cid: string): AbortSignal | undefined {
    const task = this.#tasks.get(cid)
    return task && (task.done ??= new AbortController()).signal
  }

  /** CIDs of what is under way or failed. */
  cids(): Iterable<string> {
    return this.#tasks.keys()
  }

  /** How many are in each status. */
  counts(): Partial<Record<Tracked['status'], number>> {
    const counts: Partial<Record<Tracked['status'], number>> = {}
    for (const task of this.#tasks.values()) {
      const { status } = trackedOf(task, 0)
      counts[status] = (counts[status] ?? 0) + 1
    }
    return counts
  }

  /** Whether the last attempt at some pin failed because this node could not store it. */
  get hasRefusals(): boolean {
    return this.#tasks.values().some(({ aim, failure }) => aim === 'pin' && isRefusal(failure))
  }

  /** Tries again at once what has failed: one, or all. @returns how many */
  recover(cid?: string): number {
    const tasks = cid === undefined ? [...this.#tasks.values()] : [this.#tasks.get(cid)]
    const failed = tasks.filter((task) => task?.state === 'failed') as Task[]
    for (const task of failed) {
      this.#retries.delete(task)
      task.attempts = 0
      this.#enqueue(task)
    }
    this.#pump()
    return failed.length
  }

  /** Resolves when every pending unpin has completed or failed. */
  async unpinned(): Promise<void> {
    const isDue = ({ aim, state }: Task): boolean => aim === 'unpin' && state !== 'failed'
    const due = [...this.#tasks.values()].filter(isDue)
    for (let task = due.pop(); task !== undefined; task = due.pop())
      while (this.#tasks.get(task.pin.cid) === task && isDue(task) && this.#ends.size > 0)
        await Promise.race(this.#ends)
  }

  /** Ends what runs; what was wanted is wanted again by the next start. */
  async stop(): Promise<void> {
    this.#isStopped = true
    clearInterval(this.#timer)
    for (const { running } of this.#running)
      running?.controller.abort(new CodedError('E_STOPPING', 'the node is stopping'))
    await Promise.all(this.#ends)
  }

  #aim(pin: Wanted, aim: PinOperation): void {
    if (this.#isStopped) return
    if (aim === 'pin') this.#init.pins.expect?.(pin.cid)
    const task = this.#tasks.get(pin.cid)
    if (task === undefined) {
      const made = newTask(pin, aim, this.#now())
      this.#tasks.set(pin.cid, made)
      this.#enqueue(made)
    } else {
      this.#redirect(task, pin, aim)
    }
    this.#pump()
  }

  #redirect(task: Task, pin: Wanted, aim: PinOperation): void {
    const isSame = task.aim === aim && task.pin.mode === pin.mode
    this.#forgetPlace(task)
    task.pin = pin
    task.aim = aim
    if (task.running === undefined) {
      if (!isSame) task.attempts = 0
      this.#enqueue(task)
    } else if (!isSame) {
      // It is queued again when it has ended.
      task.running.controller.abort(new CodedError('E_ABORTED', 'the request was replaced by a newer one'))
    }
  }

  #forgetPlace(task: Task): void {
    this.#retries.delete(task)
    task.retryAt = undefined
    for (const queue of [this.#fresh, this.#again, this.#unpins]) if (queue.delete(task)) return
  }

  #enqueue(task: Task): void {
    this.#enter(task, 'queued')
    task.retryAt = undefined
    const pins = task.attempts > 0 ? this.#again : this.#fresh
    ;(task.aim === 'unpin' ? this.#unpins : pins).add(task)
  }

  #enter(task: Task, state: Task['state']): void {
    task.state = state
    task.since = this.#now()
    this.#init.onChange?.(task.pin.cid)
  }

  #pump(): void {
    if (this.#isStopped) return
    for (let task = this.#next(); task !== undefined; task = this.#next()) this.#start(task)
    this.#keepLooking()
  }

  #next(): Task | undefined {
    const { active, again, unpins } = this.#limits
    const places = { unpins, active, again }
    for (const { running, attempts } of this.#running) {
      if (running!.aim === 'unpin') places.unpins -= 1
      else if (!running!.isPatient) {
        places.active -= 1
        if (attempts > 0) places.again -= 1
      }
    }
    const unpin = places.unpins > 0 ? this.#unpins.take() : undefined
    if (unpin !== undefined || places.active <= 0) return unpin
    return this.#fresh.take() ?? (places.again > 0 ? this.#again.take() : undefined)
  }

  #start(task: Task): void {
    const now = this.#now()
    const controller = new AbortController()
    const running: Running = {
      aim: task.aim,
      controller,
      startedAt: now,
      movedAt: now,
      isPatient: false,
      isStalled: false,
      progress: undefined,
      problem: undefined,
    }
    task.running = running
    this.#running.add(task)
    this.#enter(task, 'running')
    const end = this.#run(task, running).finally(() => {
      this.#ends.delete(end)
      this.#pump()
    })
    this.#ends.add(end)
  }

  async #run(task: Task, running: Running): Promise<void> {
    const { mode } = task.pin
    let failure: { error: unknown } | undefined
    try {
      await (running.aim === 'pin' ? this.#pin(task, running) : this.#init.pins.unpin(CID.parse(task.pin.cid)))
    } catch (error) {
      failure = { error }
    }
    task.running = undefined
    this.#running.delete(task)
    // The task may have ended before it noticed that its aim had changed.
    const isOther = task.aim !== running.aim || (task.aim === 'pin' && task.pin.mode !== mode)
    // A completed unpin has ended the protection from garbage collection.
    if (isOther && task.aim === 'pin') this.#init.pins.expect?.(task.pin.cid)
    if (isOther || codeOf(failure?.error) === 'E_ABORTED') this.#enqueue(task)
    else if (failure !== undefined) this.#fail(task, running, failure.error)
    else this.#done(task)
  }

  async #pin({ pin }: Task, running: Running): Promise<void> {
    const { pins, fetch } = this.#init
    await pins.pin(CID.parse(pin.cid), {
      mode: pin.mode,
      isBackground: pin.isBackground,
      get: fetch(
        pin,
        (problem) => (running.problem = problem),
        () => (running.movedAt = this.#now()),
      ),
      source: `${pin.origins} ${pin.members}`,
      signal: running.controller.signal,
      onProgress: (progress) => {
        if (progress.blocks !== running.progress?.blocks) {
          running.movedAt = this.#now()
          running.problem = undefined
        }
        running.progress = progress
      },
    })
  }

  #done(task: Task): void {
    this.#tasks.delete(task.pin.cid)
    task.done?.abort()
    this.#init.onChange?.(task.pin.cid)
  }

  #fail(task: Task, running: Running, error: unknown): void {
    if (this.#isStopped) return
    task.failure = reasonOf(error, running.progress?.missing)
    task.attempts += 1
    if (!isForGood(task.failure)) {
      const pauseMs = backoffMs(task.attempts - 1, this.#limits.firstRetryMs, this.#limits.lastRetryMs)
      task.retryAt = this.#now() + jittered(pauseMs, this.#init.random?.())
      this.#retries.add(task, task.retryAt)
    }
    this.#enter(task, 'failed')
  }

  #keepLooking(): void {
    const isIdle = this.#running.size === 0 && this.#retries.isEmpty
    if (isIdle) {
      clearInterval(this.#timer)
      this.#timer = undefined
    } else {
      this.#timer ??= setInterval(() => this.look(), LOOK_MS).unref()
    }
  }

  /** What the timer does: finds what stalls and what is due. */
  look(): void {
    const now = this.#now()
    const patient: Task[] = []
    for (const task of this.#running) {
      const running = task.running!
      running.isStalled = running.aim === 'pin' && now - running.movedAt >= this.#limits.stallMs
      running.isPatient ||= running.isStalled
      if (running.isPatient) patient.push(task)
    }
    patient.sort((one, other) => one.running!.movedAt - other.running!.movedAt)
    for (const { running } of patient.slice(0, Math.max(0, patient.length - this.#limits.patient)))
      running!.controller.abort(
        new CodedError('E_CONTENT_NOT_FOUND', 'no block of this pin has arrived, so the waiting pins go first'),
      )
    for (const task of this.#retries.due(now)) this.#enqueue(task)
    this.#pump()
  }
}
