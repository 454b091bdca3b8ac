import { featureMapKeys } from '../../../../consensus/cell-state/index.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import type { Gate } from '../../sensing/gates/index.ts'
import { jobs, runtimes, type Job } from './commands.ts'
import { specCodec, type Spec } from './spec.ts'

export type Entry = Job & { id: string; parsed: Spec }

const OTHER_KEYS = ['job-offers', 'tokens'].map(featureMapKeys)

/** The cell's jobs, decoded once. Listeners hear of every change of the agreed state that may concern jobs. */
export class JobStore {
  readonly #cell: CellState
  readonly #gate: Gate
  readonly #entries = new Map<string, Entry>()
  readonly #open = new Map<string, Entry>()
  readonly #listeners = new Set<(changed: readonly Entry[]) => void>()

  constructor(cell: CellState, gate: Gate) {
    this.#cell = cell
    this.#gate = gate
  }

  /** @returns why the job's gate is closed on this node, or undefined if the job may run */
  checkGate({ parsed }: Pick<Entry, 'parsed'>): string | undefined {
    return this.#gate.check(parsed.whenLocked, 'jobs')
  }

  /** @returns a function that stops following the state */
  follow(): () => void {
    const prefix = jobs.keyOf('')
    const reload = (): void => this.#update([...this.#entries.keys(), ...jobs.keys(this.#cell.tree)], false)
    reload()
    return this.#cell.subscribe((keys) => {
      const ids = keys.filter((key) => key.startsWith(prefix)).map((key) => key.slice(prefix.length))
      if (ids.length > 0 || keys.some((key) => OTHER_KEYS.some((start) => key.startsWith(start))))
        this.#update(ids, true)
    }, reload)
  }

  /** Reads the state itself, which may be ahead of the last notification. */
  get(id: string): Entry | undefined {
    const job = jobs.get(this.#cell.tree, id)
    return job && { ...job, id, parsed: specCodec.decode(job.spec) }
  }

  /** The runtimes that made a job's last two results, by result. */
  runtimesOf(id: string): Map<string, string> {
    return new Map(runtimes.get(this.#cell.tree, id))
  }

  /** Oldest first. */
  all(): Entry[] {
    return [...this.#entries.values()].sort((a, b) => a.order - b.order)
  }

  /** The jobs that have not ended, oldest first. */
  open(): Entry[] {
    return [...this.#open.values()].sort((a, b) => a.order - b.order)
  }

  onChange(listener: (changed: readonly Entry[]) => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  #update(ids: readonly string[], isNews: boolean): void {
    const changed: Entry[] = []
    for (const id of new Set(ids)) {
      const entry = this.get(id)
      this.#entries.delete(id)
      this.#open.delete(id)
      if (entry === undefined) continue
      this.#entries.set(id, entry)
      if (entry.end === undefined) this.#open.set(id, entry)
      if (isNews) changed.push(entry)
    }
    for (const listener of this.#listeners) listener(changed)
  }
}
