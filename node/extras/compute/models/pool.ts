import { setTimeout as sleep } from 'node:timers/promises'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { unlessAborted } from '../../../../protocols/shared/unless-aborted.ts'
import { humanSize } from '../../../base/cli/text.ts'
import type { Copy } from './disk.ts'
import type { Engine, Message } from './engines/engine.ts'
import { CHAT_SLOTS } from './engines/llama.ts'
import { sizeOf } from './manifest.ts'
import { SPEECH_TASK, type Job, type LoadedModel } from './schemas.ts'
import type { Model } from './types.ts'

const MAX_CRASHES = 3
const MAX_WAITING = 32
const CRASH_WINDOW_MS = 60_000
const MAX_LOADED = 64
/** The longest wait for the end of an engine that has failed a request. */
const DYING_MS = 1000

interface PoolInit {
  memoryBytes: number
  idleMs: number
  copy(model: Model, signal: AbortSignal): Promise<Copy>
  start(model: Model, directory: string, signal: AbortSignal): Promise<Engine>
  onCrash(model: Model, reason: string): void
}

interface Entry {
  model: Model
  queue: Semaphore
  loading: Promise<Engine>
  engine?: Engine
  /** Aborts when the model is unloaded. */
  unloaded: AbortController
  usedAt: number
  idle?: NodeJS.Timeout
}

/** The models that this node has loaded, each in an engine of its own. */
export class Pool {
  readonly #init: PoolInit
  readonly #entries = new Map<string, Entry>()
  readonly #crashes = new Map<string, { name: string; reason: string; times: number[] }>()
  /** Engines that have been told to stop, and still take memory. */
  readonly #stopping = new Set<Promise<void>>()
  #isStopped = false

  constructor(init: PoolInit) {
    this.#init = init
  }

  get freeBytes(): number {
    return this.#entries.values().reduce((free, { model }) => free - sizeOf(model.manifest), this.#init.memoryBytes)
  }

  list(): LoadedModel[] {
    const loaded = [...this.#entries.values()].map(({ model: { name, cid, manifest }, queue, engine }): LoadedModel => {
      const [state, { used: running, waiting }] = [engine ? ('loaded' as const) : ('loading' as const), queue]
      return { name, cid, state, bytes: sizeOf(manifest), running, waiting, pid: engine?.pid ?? null }
    })
    const idle = { state: 'failing', bytes: 0, running: 0, waiting: 0, pid: null } as const
    return [...loaded, ...this.failing().map(({ name, cid }) => ({ name, cid, ...idle }))].slice(0, 256)
  }

  /** Lists the models whose engines have crashed three times within the last minute. */
  failing(): { name: string; cid: string; reason: string }[] {
    for (const [cid, crashes] of this.#crashes) {
      crashes.times = crashes.times.filter((time) => performance.now() - time < CRASH_WINDOW_MS)
      if (crashes.times.length === 0) this.#crashes.delete(cid)
    }
    return [...this.#crashes].flatMap(([cid, { name, reason, times }]) =>
      times.length < MAX_CRASHES ? [] : [{ name, cid, reason }],
    )
  }

  async *run(model: Model, job: Job, signal: AbortSignal): AsyncIterable<Message> {
    signal.throwIfAborted()
    const entry = this.#entries.get(model.cid) ?? this.#load(model)
    clearTimeout(entry.idle)
    if (entry.queue.waiting >= MAX_WAITING)
      throw new CodedError('E_MODEL_BUSY', `${MAX_WAITING} requests are already waiting for ${model.name}`, {
        hint: 'try again later, or install an engine on more members',
      })
    await entry.queue.take(signal)
    let hasLeft = false
    const leave = (): void => {
      if (!hasLeft) this.#leave(entry)
      hasLeft = true
    }
    // A caller that has gone may never ask for the next message, so `finally` alone would not free the slot.
    signal.addEventListener('abort', leave)
    try {
      yield* (await unlessAborted(entry.loading, signal)).run(job, signal)
    } catch (error) {
      if (codeOf(error) !== 'E_ENGINE' || entry.engine === undefined) throw error
      // An engine that dies breaks its connections first. Until its end is known, the caller's next request would go to it.
      throw await Promise.race([entry.engine.ended, sleep(DYING_MS, error, { ref: false })])
    } finally {
      signal.removeEventListener('abort', leave)
      leave()
    }
  }

  /** Unloads the idle models for which the test is true. */
  unloadIdle(isUnwanted: (cid: string) => boolean): void {
    for (const [cid, entry] of this.#entries) if (entry.queue.used === 0 && isUnwanted(cid)) this.#unload(entry)
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    for (const entry of this.#entries.values()) this.#unload(entry)
    await Promise.all(this.#stopping)
  }

  #leave(entry: Entry): void {
    entry.queue.give()
    entry.usedAt = performance.now()
    if (entry.queue.used === 0 && !entry.unloaded.signal.aborted)
      entry.idle = setTimeout(() => this.#unload(entry), this.#init.idleMs).unref()
  }

  #load(model: Model): Entry {
    if (this.#isStopped) throw new CodedError('E_STOPPING', 'the node is stopping')
    const failing = this.failing().find(({ cid }) => cid === model.cid)
    if (failing !== undefined)
      throw new CodedError('E_ENGINE', `${model.name} is failing, after three crashes in a minute: ${failing.reason}`, {
        hint: 'it is tried again within a minute; check the free memory, and that the engine is recent enough for the model',
      })
    this.#makeRoom(model)
    const queue = new Semaphore(
      model.manifest.task === 'embedding' || model.manifest.task === SPEECH_TASK ? 1 : CHAT_SLOTS,
    )
    const entry = { model, queue, unloaded: new AbortController(), usedAt: performance.now() } as Entry
    this.#entries.set(model.cid, entry)
    entry.loading = this.#start(entry)
    entry.loading.catch((error: unknown) => this.#lose(entry, error))
    return entry
  }

  async #start(entry: Entry): Promise<Engine> {
    const { model, unloaded } = entry
    await Promise.all(this.#stopping)
    const copy = await this.#init.copy(model, unloaded.signal)
    try {
      const engine = (entry.engine = await this.#init.start(model, copy.directory, unloaded.signal))
      void engine.ended.then((error) => {
        copy.release()
        this.#lose(entry, error)
      })
      return engine
    } catch (error) {
      copy.release()
      throw error
    }
  }

  #lose(entry: Entry, error: unknown): void {
    const { model, unloaded } = entry
    if (unloaded.signal.aborted) return
    this.#unload(entry)
    if (codeOf(error) !== 'E_ENGINE') return
    const times = [...(this.#crashes.get(model.cid)?.times ?? []), performance.now()]
    this.#crashes.set(model.cid, { name: model.name, reason: messageOf(error), times })
    this.#init.onCrash(model, messageOf(error))
  }

  #unload(entry: Entry): void {
    if (entry.unloaded.signal.aborted) return
    clearTimeout(entry.idle)
    this.#entries.delete(entry.model.cid)
    entry.unloaded.abort(new CodedError('E_STOPPING', `${entry.model.name} was unloaded`))
    const stopped = entry.loading.then((engine) => engine.stop()).catch(() => undefined)
    this.#stopping.add(stopped)
    void stopped.then(() => this.#stopping.delete(stopped))
  }

  /** Unloads idle models, the least recently used first, but only if that makes enough room. */
  #makeRoom({ name, manifest }: Model): void {
    const [bytes, { memoryBytes }] = [sizeOf(manifest), this.#init]
    if (bytes > memoryBytes)
      throw new CodedError(
        'E_MODEL_MEMORY',
        `${name} needs ${humanSize(bytes)}, but all models together may use only ${humanSize(memoryBytes)}`,
        {
          hint: `raise models.memory_bytes, or use a smaller version from ${kairos('model quantize')}`,
        },
      )
    const idle = [...this.#entries.values()].filter(({ queue }) => queue.used === 0).sort((a, b) => a.usedAt - b.usedAt)
    const reachable = idle.reduce((sum, { model }) => sum + sizeOf(model.manifest), this.freeBytes)
    if (reachable < bytes || this.#entries.size - idle.length >= MAX_LOADED)
      throw new CodedError('E_MODEL_BUSY', `models that are in use leave no memory for ${name}`, {
        hint: 'try again later, or raise models.memory_bytes',
      })
    for (const entry of idle) if (this.freeBytes < bytes || this.#entries.size >= MAX_LOADED) this.#unload(entry)
  }
}
