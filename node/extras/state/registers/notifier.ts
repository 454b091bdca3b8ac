import type { EventLog } from '../../../base/host/events.ts'

/** Registers can change thousands of times a second, and every watcher of events hears each event. */
const PAUSE_MS = 100

/** Publishes the event `register` for spaces that have changed. The first change after a pause is published at once. */
export class Notifier {
  readonly #events: Pick<EventLog, 'publish'>
  readonly #changed = new Set<string>()
  #isPausing = false

  constructor(events: Pick<EventLog, 'publish'>) {
    this.#events = events
  }

  changed(space: string): void {
    this.#changed.add(space)
    if (!this.#isPausing) this.#publish()
  }

  #publish(): void {
    this.#isPausing = this.#changed.size > 0
    if (this.#isPausing) setTimeout(() => this.#publish(), PAUSE_MS).unref()
    for (const space of this.#changed) this.#events.publish('register', { space })
    this.#changed.clear()
  }
}
