import * as kv from '../../../../consensus/kv/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Watch, WatchEvent, WatchRequest, WatchResponse } from './types.ts'
import { eventOf, Watcher } from './watcher.ts'

const MAX_WATCHERS = 16_384

/** Hands each change of the store to the watchers that want it. The changes come from the agreed history. */
export class WatchHub {
  readonly #current: () => kv.KeyView
  readonly #all = new Set<Watcher>()
  readonly #ofRanges = new Set<Watcher>()
  readonly #ofKeys = new Map<string, Set<Watcher>>()
  #view: kv.KeyView

  constructor(current: () => kv.KeyView) {
    this.#current = current
    this.#view = current()
  }

  get size(): number {
    return this.#all.size
  }

  /** @param isReplaced - a snapshot was installed, which may have brought more changes than a queue should hold */
  advance(isReplaced = false): void {
    const from = this.#view.meta.revision + 1
    const view = (this.#view = this.#current())
    if (this.#all.size === 0 || view.meta.revision < from) return
    if (isReplaced || from < view.meta.kept) return this.#all.forEach((watcher) => watcher.fallBack(from))
    // A large deletion would block the event loop here, so the watchers that it concerns read it at their own pace.
    for (const hidden of view.hiddenSince(from))
      for (const watcher of this.#all) if (kv.overlapOf(hidden, watcher.span)) watcher.fallBack(from)
    for (const change of view.changes(from, kv.NO_KEYS)) {
      const events: WatchEvent[] = []
      const event = (prevKv: boolean): WatchEvent => (events[Number(prevKv)] ??= eventOf(view, change, prevKv))
      for (const watcher of this.#ofKeys.get(change.key) ?? []) watcher.offer(view, change, event)
      for (const watcher of this.#ofRanges) watcher.offer(view, change, event)
    }
  }

  /** Call this every few seconds. */
  notify(hasLeader: boolean): void {
    for (const watcher of this.#all) {
      if (watcher.request.requireLeader && !hasLeader) watcher.fail(noLeader())
      if (watcher.request.progressNotify) watcher.requestProgress()
    }
  }

  stop(): void {
    for (const watcher of this.#all) watcher.fail(new CodedError('E_STOPPING', 'the node is stopping'))
  }

  watch(request: WatchRequest, signal: AbortSignal): Watch {
    this.advance()
    const watcher = new Watcher(request, () => this.#view)
    return { responses: this.#run(watcher, signal), requestProgress: () => watcher.requestProgress() }
  }

  async *#run(watcher: Watcher, signal: AbortSignal): AsyncGenerator<WatchResponse> {
    signal.throwIfAborted()
    if (this.#all.size >= MAX_WATCHERS) throw new CodedError('E_CELL_BUSY', `this node has ${MAX_WATCHERS} watches`)
    const key = watcher.span.from
    const group = kv.isSingle(watcher.span) ? (this.#ofKeys.get(key) ?? new Set()) : this.#ofRanges
    if (group !== this.#ofRanges) this.#ofKeys.set(key, group)
    group.add(watcher)
    this.#all.add(watcher)
    // A reader that has gone may never resume this generator, so the signal also removes the watcher.
    const end = (): void => {
      watcher.fail(signal.reason)
      this.#all.delete(watcher)
      if (group.delete(watcher) && group.size === 0 && group !== this.#ofRanges) this.#ofKeys.delete(key)
      signal.removeEventListener('abort', end)
    }
    signal.addEventListener('abort', end)
    try {
      yield* watcher.responses()
    } finally {
      end()
    }
  }
}

function noLeader(): CodedError {
  return new CodedError('E_NO_QUORUM', 'this node knows no leader of its cell, so the watch could miss changes', {
    hint: 'resume the watch on another member, or when the cell has a leader again',
  })
}
