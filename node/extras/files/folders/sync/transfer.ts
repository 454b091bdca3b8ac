import { findCause, type Cause } from './causes.ts'
import { Changed, TransferBudget } from './content.ts'
import { isAbsence, reasonOf } from './disk.ts'
import type { Folder } from './folder.ts'
import type { Oversized } from './oversized.ts'
import type { LocalStep, RemoteStep } from './plan.ts'
import type { StoredFile } from './ports.ts'
import { Progress } from './progress.ts'
import type { Scanner } from './scanner.ts'
import { parentOf, upFrom } from './tree.ts'
import type { Writer } from './writer.ts'

/** Other devices fetch one batch while the next one is prepared. */
const BATCH_STEPS = 1000
const BATCH_BYTES = 256 * 1024 * 1024

type Work = LocalStep | RemoteStep

export const bytesOf = (step: Work): number => (step.do === 'upload' || step.do === 'download' ? step.file.size : 0)

export function* batches<Step extends Work>(steps: Step[]): Generator<Step[]> {
  let batch: Step[] = []
  let bytes = 0
  for (const step of steps) {
    const isFull = batch.length >= BATCH_STEPS || bytes + bytesOf(step) > BATCH_BYTES
    // The copy of a file and the directory that takes its place go into one commit.
    if (isFull && batch.length > 0 && batch.at(-1)!.do !== 'copy aside') {
      yield batch
      batch = []
      bytes = 0
    }
    batch.push(step)
    bytes += bytesOf(step)
  }
  if (batch.length > 0) yield batch
}

export interface Parts {
  folder: Folder
  scanner: Scanner
  writer: Writer
  /** Content that was stored for a commit which lost its race, by path. */
  uploaded: Map<string, StoredFile>
  memory: {
    /** A commit has failed for a lost block, so copies are sent anew until one succeeds. */
    isStoreDamaged: boolean
    /** What the round before could not send. */
    unsent: ReadonlySet<string>
  }
  oversized: Oversized
}

/** Keeps account of the steps of one plan. A step that fails is reported, and holds back those at and below its path. */
export class Transfer {
  readonly progress: Progress<Work>
  readonly failures = new Map<string, string>()
  readonly causes = new Set<Cause>()
  readonly parts: Parts
  readonly signal: AbortSignal
  readonly #budget = new TransferBudget()
  readonly #aboveFailures = new Set<string>()

  constructor(parts: Parts, steps: Work[], signal: AbortSignal) {
    this.parts = parts
    this.signal = signal
    const files = steps.filter((step) => step.do === 'upload' || step.do === 'download')
    this.progress = new Progress<Work>(files.map((step) => [step, step.file.size]))
  }

  holdBack(path: string, reason: string): void {
    this.failures.set(path, reason)
    for (const above of upFrom(parentOf(path))) this.#aboveFailures.add(above)
  }

  isHeldBack(path: string): boolean {
    return this.failures.size > 0 && upFrom(path).some((above) => this.failures.has(above))
  }

  hasFailureBelow(path: string): boolean {
    return this.#aboveFailures.has(path)
  }

  async attempt(step: Work, task: () => Promise<void>): Promise<void> {
    this.signal.throwIfAborted()
    try {
      if (!this.isHeldBack(step.path)) await this.#budget.run(bytesOf(step), task)
    } catch (error) {
      this.signal.throwIfAborted()
      this.holdBack(step.path, reasonOf(error))
      const cause = findCause(error)
      if (cause !== undefined) this.causes.add(cause)
      if (error instanceof Changed || isAbsence(error)) this.parts.scanner.distrust(step.path)
    }
    // An upload ends with its commit.
    if (step.do !== 'upload' || this.isHeldBack(step.path)) this.progress.end(step)
  }
}
