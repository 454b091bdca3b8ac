import type { EventLog } from '../../../base/host/events.ts'
import type { Sublevel, Write } from '../../../base/storage/sublevel.ts'
import { MAX_HISTORY, type Change } from './routes.ts'

const keyOf = (sequence: number): string => `history/${String(sequence).padStart(16, '0')}`

/** The latest changes of alerts. Each is also an event, which the journal records. */
export class History {
  readonly changes: Change[] = []
  readonly #store: Sublevel
  readonly #events: EventLog
  #sequence = 0
  #unsaved: Write[] = []

  constructor(store: Sublevel, events: EventLog) {
    this.#store = store
    this.#events = events
  }

  async open(): Promise<void> {
    for await (const [key, value] of this.#store.entries({ gt: 'history/', lt: 'history0' })) {
      this.#sequence = Number(Buffer.from(key).toString().slice('history/'.length))
      this.changes.push(JSON.parse(Buffer.from(value).toString()) as Change)
    }
  }

  add(change: Change): void {
    this.#unsaved.push({ type: 'put', key: keyOf(++this.#sequence), value: Buffer.from(JSON.stringify(change)) })
    if (this.changes.push(change) > MAX_HISTORY) {
      this.changes.shift()
      this.#unsaved.push({ type: 'del', key: keyOf(this.#sequence - MAX_HISTORY) })
    }
    const { id, text, alert } = change
    this.#events.publish('alert', { id, change: change.change, text, severity: alert?.severity ?? null })
  }

  /** The writes that store the changes since the last call. */
  takeWrites(): Write[] {
    return this.#unsaved.splice(0)
  }
}
