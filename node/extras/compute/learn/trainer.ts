import { parametersOf, type Plan } from './formats.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Sandbox } from '../sandbox/index.ts'
import { decodeText } from './csv.ts'
import type { DataFile, DataSets } from './data-sets.ts'
import { readExamples } from './examples.ts'
import { vectorOfJob } from './job.ts'
import { embedderOf } from './result.ts'
import type { RunRecord } from './run.ts'
import { Slices } from './slices.ts'
import { gradientOf, type Example } from './softmax.ts'

/** A job reads the file itself, and the built-in learner reads examples. */
export interface Loaded {
  digest: string
  bytes: Uint8Array
  examples: Example[]
}

/** Computes this node's vectors from its rows, which it keeps in memory while a plan runs. */
export class Trainer {
  readonly #loaded = new Map<string, Loaded>()
  readonly #node: NodeContext
  readonly #data: DataSets
  #sandbox: Promise<Sandbox> | undefined

  constructor(node: NodeContext, data: DataSets) {
    this.#node = node
    this.#data = data
  }

  async stop(): Promise<void> {
    await (await this.#sandbox)?.stop()
  }

  /** Finds every fault of the rows or the job before any budget is spent. */
  async check(plan: Plan, data: string, job: Uint8Array | null, signal: AbortSignal): Promise<Loaded> {
    if ((plan.settings.job === undefined) !== (job === null))
      throw new CodedError('E_INVALID_INPUT', `the plan ${job === null ? 'needs a' : 'takes no'} job`, {
        hint: job === null ? 'name your script or module with --job' : 'leave out --job',
      })
    const loaded = await this.#read(plan, await this.#data.read(data), signal)
    if (job !== null)
      await this.#runJob(plan, { job, round: 0 }, loaded, new Float64Array(parametersOf(plan.settings)), signal)
    return loaded
  }

  keep(id: string, loaded: Loaded): void {
    this.#loaded.set(id, loaded)
  }

  forget(id: string): void {
    this.#loaded.delete(id)
  }

  async vector(id: string, plan: Plan, record: RunRecord, weights: Float64Array, signal: AbortSignal) {
    if (!this.#loaded.has(id)) {
      const file = await this.#data.read(record.data)
      if (file.digest !== record.digest)
        throw new CodedError(
          'E_DATA_MALFORMED',
          `the file of ${record.data} has changed since the plan was joined; put it back`,
        )
      this.keep(id, await this.#read(plan, file, signal))
    }
    const loaded = this.#loaded.get(id)!
    if (record.job !== null) return this.#runJob(plan, record, loaded, weights, signal)
    return gradientOf(weights, loaded.examples, plan.settings.clip, new Slices(signal))
  }

  async #read({ settings }: Plan, { bytes, digest }: DataFile, signal: AbortSignal): Promise<Loaded> {
    if (settings.job !== undefined) return { digest, bytes, examples: [] }
    const reading = { needsLabel: true, embed: embedderOf(this.#node, signal), slices: new Slices(signal) }
    const examples = await readExamples(decodeText(bytes), settings, reading)
    if (examples.length > settings.rows)
      throw new CodedError('E_INVALID_INPUT', `the data set has more rows than the plan's bound of ${settings.rows}`, {
        hint: 'use fewer rows, or ask for a plan with a higher bound',
      })
    return { digest, bytes: new Uint8Array(), examples }
  }

  async #runJob(
    plan: Plan,
    { job, round }: Pick<RunRecord, 'job' | 'round'>,
    { bytes }: Loaded,
    weights: Float64Array,
    signal: AbortSignal,
  ) {
    this.#sandbox ??= startSandbox()
    const timeLimitMs = 1000 * plan.settings.round_timeout_seconds
    return vectorOfJob(
      await this.#sandbox,
      { program: job!, data: bytes, weights, round: round + 1, timeLimitMs },
      signal,
    )
  }
}

async function startSandbox(): Promise<Sandbox> {
  const { Sandbox } = await import('../sandbox/index.ts')
  return new Sandbox()
}
