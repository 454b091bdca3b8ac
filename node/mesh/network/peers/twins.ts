/** Peers whose runs are remembered; the one not heard of for longest is forgotten first. */
const MAX_PEERS = 1_024
/** Both machines send a status every 30 s, so one of them has stopped when they have not taken turns for this long. */
const FORGOTTEN_AFTER_MS = 150_000

/** Notices keys that two machines use at once: what they sign contradicts itself, and each takes the other's messages. */
export class TwinWatch {
  /** By peer id, the numbers of its last two runs, the latest last. */
  readonly #runs = new Map<string, readonly string[]>()
  /** By peer id, when its two runs last took turns. */
  readonly #twins = new Map<string, number>()
  readonly #now: () => number

  /** @param now - a monotonic time in milliseconds */
  constructor(now: () => number = () => performance.now()) {
    this.#now = now
  }

  /** The peer ids whose keys are in use on two machines. */
  get found(): string[] {
    return [...this.#twins.keys()].filter((peerId) => this.has(peerId))
  }

  has(peerId: string): boolean {
    return this.#now() - (this.#twins.get(peerId) ?? -Infinity) < FORGOTTEN_AFTER_MS
  }

  /**
   * @param run - the number that a peer gave itself at its start, if its status has one
   * @returns `another` for a run that follows an earlier one, which may have ended or not; `twin` when an earlier run is
   *   first found to speak again
   */
  heard(peerId: string, run: string | undefined): 'another' | 'twin' | undefined {
    const runs = this.#runs.get(peerId) ?? []
    if (run === undefined || runs.at(-1) === run) return undefined
    this.#runs.delete(peerId)
    this.#runs.set(peerId, [...runs.slice(-1), run])
    const [oldest = ''] = this.#runs.keys()
    if (this.#runs.size > MAX_PEERS) for (const map of [this.#runs, this.#twins]) map.delete(oldest)
    const wasKnown = this.has(peerId)
    if (runs.includes(run)) this.#twins.set(peerId, this.#now())
    if (wasKnown || runs.length === 0) return undefined
    return runs.includes(run) ? 'twin' : 'another'
  }
}
