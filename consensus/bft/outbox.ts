export interface OutboxInit<T> {
  /** The records must be durable when the promise resolves. */
  append(records: readonly Uint8Array[]): Promise<void>
  /** Carries out an effect. Every record that was logged before it is durable. */
  release(effect: T): void
  /** Called when no effect is held and no write is pending. */
  onEmpty(): void
  onFail(cause: unknown): void
}

/** Once this many records are buffered, they are written even if no effect waits for them. */
const MAX_IDLE_RECORDS = 256

/**
 * Persists before sending: each effect is held, in order, until every record logged before it is durable. Records that
 * arrive during a write are written together afterwards (group commit). Records that no effect waits for stay buffered.
 * That is safe because they hold other validators' messages, which bind this node only once it responds.
 */
export class Outbox<T> {
  readonly #init: OutboxInit<T>
  #records: Uint8Array[] = []
  readonly #held: { readonly after: number; readonly effect: T }[] = []
  /** The number of records logged so far, and how many of them are durable. */
  #logged = 0
  #durable = 0
  /** This promise never rejects. */
  #writing: Promise<void> | undefined
  #isReleasing = false
  #isClosed = false

  constructor(init: OutboxInit<T>) {
    this.#init = init
  }

  log(record: Uint8Array): void {
    if (this.#isClosed) return
    this.#logged += 1
    this.#records.push(record)
  }

  hold(effect: T): void {
    if (this.#isClosed) return
    this.#held.push({ after: this.#logged, effect })
  }

  /** Holds an effect that tells no peer anything. It keeps its place in the order, but needs no write of its own. */
  follow(effect: T): void {
    if (this.#isClosed) return
    this.#held.push({ after: 0, effect })
  }

  /** Releases the effects whose records are durable, and writes the other records. */
  pump(): void {
    this.#release()
    if (this.#isClosed) return
    this.#flush()
    if (this.#held.length === 0 && this.#writing === undefined) this.#init.onEmpty()
  }

  /** Discards all buffered records and held effects, as a crash would. */
  close(): void {
    this.#isClosed = true
    this.#records = []
    this.#held.length = 0
  }

  /** Resolves when nothing is being written. */
  async settled(): Promise<void> {
    await this.#writing
  }

  #release(): void {
    if (this.#isReleasing) return
    this.#isReleasing = true
    while (this.#held.length > 0 && this.#held[0]!.after <= this.#durable)
      this.#init.release(this.#held.shift()!.effect)
    this.#isReleasing = false
  }

  #flush(): void {
    if (this.#writing !== undefined || this.#records.length === 0) return
    if (this.#held.length === 0 && this.#records.length < MAX_IDLE_RECORDS) return
    const records = this.#records.splice(0)
    this.#writing = this.#write(records)
  }

  async #write(records: readonly Uint8Array[]): Promise<void> {
    try {
      await this.#init.append(records)
    } catch (cause) {
      this.#writing = undefined
      return this.#init.onFail(cause)
    }
    this.#writing = undefined
    this.#durable += records.length
    this.pump()
  }
}
