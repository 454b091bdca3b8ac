import { writeFileSync } from 'node:fs'
import { totalmem } from 'node:os'
import { Semaphore } from '../../../protocols/shared/semaphore.ts'

const MIB = 2 ** 20
/** The least that is set aside for the node. Where a quarter of all memory is more, the node gets that. */
const NODE_BYTES = 144 * MIB
/** The runner processes of jobs and of agents, without their programs. */
const RUNNERS_BYTES = 64 * MIB

/** The memory of the machine, or the limit of the container or systemd unit if that is lower. */
export const memoryLimit = (): number => Math.min(totalmem(), process.constrainedMemory() || Infinity)

/** Asks Linux to kill this child process, rather than the node, when memory runs out. */
export function killFirst(pid: number | undefined): void {
  try {
    if (pid !== undefined) writeFileSync(`/proc/${pid}/oom_score_adj`, '1000')
  } catch {
    // Other systems have no such setting, and the process may have ended already.
  }
}

/** The memory that the node leaves to programs. Jobs reserve their share, and agents use the rest. */
export class ProgramMemory {
  readonly totalBytes: number
  readonly #limitBytes: number
  readonly #nodeBytes: () => number
  readonly #reserved = new Semaphore((bytes) => bytes <= this.freeBytes)
  readonly #listeners = new Set<() => void>()

  /** @param nodeBytes - measures the node, which may outgrow what is set aside for it */
  constructor(limitBytes: number, nodeBytes: () => number) {
    this.#limitBytes = limitBytes
    this.#nodeBytes = nodeBytes
    this.totalBytes = Math.max(0, limitBytes - Math.max(NODE_BYTES, limitBytes / 4) - RUNNERS_BYTES)
  }

  get freeBytes(): number {
    const left = Math.min(this.totalBytes, this.#limitBytes - this.#nodeBytes() - RUNNERS_BYTES)
    return Math.max(0, left - this.#reserved.used)
  }

  /**
   * Waits until the bytes are free, in the order of the calls. A request that could never fit is granted when it is alone.
   *
   * @returns the function that gives the bytes back
   */
  async reserve(bytes: number, signal: AbortSignal): Promise<() => void> {
    await this.#reserved.take(signal, bytes)
    for (const listener of this.#listeners) listener()
    return () => this.#reserved.give(bytes)
  }

  /** Calls the listener after each reservation. @returns the function that removes the listener */
  onReserved(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }
}

let shared: ProgramMemory | undefined

/** The limit applies to the process with all its children, so the features of a process share one account. */
export function programMemory(): ProgramMemory {
  return (shared ??= new ProgramMemory(memoryLimit(), nodeSize()))
}

/** Agents ask at every step, so a measurement is used for a second. */
function nodeSize(): () => number {
  let [bytes, measuredAt] = [0, -Infinity]
  return () => {
    if (performance.now() - measuredAt > 1000) [bytes, measuredAt] = [process.memoryUsage.rss(), performance.now()]
    return bytes
  }
}
