const MAX_SPANS = 64

/** `from` is the earliest time that was recorded in the unconfirmed span. `endedAt` is the trusted time at its end, or null. */
export type UnconfirmedSpan = [from: number, endedAt: number | null]

/** The spans in which the clock was unconfirmed, oldest first. What was recorded in one may be as young as its end. */
export class UnconfirmedSpans {
  readonly all: UnconfirmedSpan[]

  constructor(stored: readonly UnconfirmedSpan[] = []) {
    this.all = stored.map((span) => [...span])
  }

  get isOpen(): boolean {
    return this.all.at(-1)?.[1] === null
  }

  /** When the last unconfirmed span ended, or 0. */
  get endedAt(): number {
    return this.all.at(-1)?.[1] ?? 0
  }

  begin(from: number): void {
    if (this.all.length >= MAX_SPANS) this.#mergeClosest()
    this.all.push([from, null])
  }

  /** Notes that records may get this earlier time during the open unconfirmed span. */
  reachBack(from: number): void {
    const last = this.all.at(-1)
    if (last?.[1] === null) last[0] = Math.min(last[0], from)
  }

  end(at: number): void {
    this.all.at(-1)![1] = at
  }

  /** No unconfirmed span has ended after the present, whatever a wrong clock said at its end. */
  forgetAfter(now: number): void {
    for (const span of this.all) if (span[1] !== null) span[1] = Math.min(span[1], now)
  }

  /** Returns the recorded time before which everything is certainly older than `time`. */
  cutoff(time: number): number {
    return this.all.reduce((cut, [from, endedAt]) => ((endedAt ?? Infinity) > time ? Math.min(cut, from) : cut), time)
  }

  /** A merged unconfirmed span covers both, so it only keeps things longer. */
  #mergeClosest(): void {
    const merged = this.all
      .slice(1)
      .map(([from, endedAt], at): UnconfirmedSpan => [Math.min(from, this.all[at]![0]), endedAt])
    const spans = merged.map(([from, endedAt]) => endedAt! - from)
    const at = spans.indexOf(Math.min(...spans))
    this.all.splice(at, 2, merged[at]!)
  }
}
