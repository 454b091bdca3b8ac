const MAX_DOUBTS = 64

/** `from` is the earliest time that was recorded in the doubt. `endedAt` is the trusted time at its end, or null. */
export type Doubt = [from: number, endedAt: number | null]

/** The spans in which the time was in doubt, oldest first. What was recorded in one may be as young as its end. */
export class Doubts {
  readonly all: Doubt[]

  constructor(stored: readonly Doubt[] = []) {
    this.all = stored.map((doubt) => [...doubt])
  }

  get isOpen(): boolean {
    return this.all.at(-1)?.[1] === null
  }

  /** When the last doubt ended, or 0. */
  get endedAt(): number {
    return this.all.at(-1)?.[1] ?? 0
  }

  begin(from: number): void {
    if (this.all.length >= MAX_DOUBTS) this.#mergeClosest()
    this.all.push([from, null])
  }

  /** Notes that records may get this earlier time during the open doubt. */
  reachBack(from: number): void {
    const last = this.all.at(-1)
    if (last?.[1] === null) last[0] = Math.min(last[0], from)
  }

  end(at: number): void {
    this.all.at(-1)![1] = at
  }

  /** No doubt has ended after the present, whatever a wrong clock said at its end. */
  forgetAfter(now: number): void {
    for (const doubt of this.all) if (doubt[1] !== null) doubt[1] = Math.min(doubt[1], now)
  }

  /** Returns the recorded time before which everything is certainly older than `time`. */
  cutoff(time: number): number {
    return this.all.reduce((cut, [from, endedAt]) => ((endedAt ?? Infinity) > time ? Math.min(cut, from) : cut), time)
  }

  /** A merged doubt covers both, so it only keeps things longer. */
  #mergeClosest(): void {
    const merged = this.all.slice(1).map(([from, endedAt], at): Doubt => [Math.min(from, this.all[at]![0]), endedAt])
    const spans = merged.map(([from, endedAt]) => endedAt! - from)
    const at = spans.indexOf(Math.min(...spans))
    this.all.splice(at, 2, merged[at]!)
  }
}
