import { setTimeout as delay } from 'node:timers/promises'
import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { engineIn, Sandbox } from '../sandbox/index.ts'
import type { JobStore, Entry } from './job-store.ts'
import { capacityOf } from './capacity.ts'
import { jobReport, jobReportFrom, jobReportRandom, type End, type Offer } from './commands.ts'
import type { JobsConfig } from './config.ts'
import { IdleWatch } from './idle.ts'
import { Checker } from './operators/checker.ts'
import { exitCodeOf, keep, resultCid, storeFile, storeResult } from './results.ts'
import { runSpec } from './run-spec.ts'
import { withPrevious } from './spec.ts'

const ACCIDENTS = new Set(['input', 'runner', 'storage'])
const NOT_COMPARED = 'the stored result stands; another engine made it, and this engine gives a different one'
const YIELDED: End = { state: 'cancelled' }

export type Phase = 'queued' | 'fetching' | 'running' | 'checking'

interface Run {
  job: Entry
  phase: Phase
  log: Uint8Array[]
  runtime?: string | undefined
  /** Ends the run. Its report is still sent if the job is still assigned to this node. */
  halt: AbortController
}

/** Cuts a message to what a job's record can hold. */
function shortened(message: string): string {
  const bytes = Buffer.from(message)
  return bytes.length <= 300 ? bytes.toString() : `${bytes.subarray(0, 290).toString()}...`
}

/** Runs the jobs that are assigned to this node, and reports how they ended. */
export class Executor {
  readonly sandbox = new Sandbox()
  readonly #node: NodeContext
  readonly #config: JobsConfig
  readonly #jobStore: JobStore
  readonly #idle: IdleWatch
  readonly #checker: Checker
  readonly #runs = new Map<string, Run>()
  readonly #work = new Set<Promise<void>>()
  #isStopped = false

  constructor(node: NodeContext, config: JobsConfig, jobStore: JobStore) {
    this.#node = node
    this.#config = config
    this.#jobStore = jobStore
    this.#idle = new IdleWatch(config)
    this.#checker = new Checker(node)
  }

  get running(): number {
    return this.#runs.size
  }

  offer(): Offer {
    // Each change of an offer is a write, so idleness is offered only while a job needs it.
    const isIdle = this.#idle.isIdle && this.#jobStore.open().some(({ terms }) => terms.isIdle)
    return { ...capacityOf(this.#config), isIdle }
  }

  progress(id: string): { phase: Phase; log: Uint8Array } {
    const run = this.#runs.get(id)
    return { phase: run?.phase ?? 'queued', log: Buffer.concat(run?.log ?? []) }
  }

  /** Called every second. */
  tick(): void {
    const idle = [...this.#runs.values()].filter(({ job }) => job.terms.isIdle).length
    this.#idle.sample(this.#runs.size - idle, idle)
    this.reconcile()
  }

  /** Starts and ends runs, so that they match the agreed state. */
  reconcile(): void {
    if (this.#isStopped) return
    const own = this.#jobStore.open().filter((job) => this.#isOwn(job))
    const hasOrdinary = own.some(({ terms }) => !terms.isIdle)
    for (const [id, run] of this.#runs)
      if (!own.some((job) => job.id === id && job.turn === run.job.turn)) {
        run.halt.abort()
        this.#runs.delete(id)
      }
    const { slots, memoryBytes } = this.offer()
    for (const job of own) {
      const run = this.#runs.get(job.id) ?? { job, phase: 'fetching', log: [], halt: new AbortController() }
      // The configuration may have changed in a restart since the job was assigned.
      const isUnfit = slots === 0 || job.parsed.memoryBytes > memoryBytes
      if (
        isUnfit ||
        this.#jobStore.checkGate(job) !== undefined ||
        (job.terms.isIdle && (hasOrdinary || !this.#idle.isIdle))
      )
        run.halt.abort()
      if (this.#runs.has(job.id)) continue
      this.#runs.set(job.id, run)
      const work = this.#carryOut(run).finally(() => this.#work.delete(work))
      this.#work.add(work)
    }
  }

  /** The jobs stay assigned. This node runs them again if it returns before the leader has given them to another. */
  async stop(): Promise<void> {
    this.#isStopped = true
    for (const { halt } of this.#runs.values()) halt.abort()
    this.#runs.clear()
    await this.sandbox.stop()
    await Promise.race([Promise.all(this.#work), delay(2000, undefined, { ref: false })])
  }

  #isOwn(job: Entry): boolean {
    return job.isAssigned && job.node === this.#node.membership.self.peerId
  }

  async #carryOut(run: Run): Promise<void> {
    const { id } = run.job
    const end = await this.#attempt(run).catch((error: unknown): End => {
      if (run.halt.signal.aborted) return YIELDED
      return {
        state: 'failed',
        cause: /^E_(PATH|NAME)_/.test(codeOf(error)) ? 'output' : 'storage',
        message: messageOf(error),
      }
    })
    // The leader may still see an open gate, and would give the job back at once.
    if (end === YIELDED && run.job.parsed.whenLocked !== undefined) await delay(2000, undefined, { ref: false })
    if (end.message !== undefined) end.message = shortened(end.message)
    const how = end === YIELDED ? 'yield' : ACCIDENTS.has(end.cause ?? '') ? 'accident' : 'final'
    const made = [end.result, end.log, end.votes].filter((cid) => cid !== undefined)
    // A result is reported even if the job has been reassigned, so that a difference is noticed.
    for (
      let isFirst = true;
      !this.#isStopped && (this.#runs.get(id) === run || (isFirst && end.result));
      isFirst = false
    ) {
      try {
        // The pin comes first. After a crash between the two, the job runs again instead of being done without a result.
        const refusal = await keep(this.#node, made, 'job result')
        const note = refusal !== undefined && { message: shortened(`the result is not pinned: ${refusal}`) }
        await this.#report(run, how, { ...note, ...end })
        return
      } catch (error) {
        this.#node.log
          .forComponent('kairos:jobs')
          .debug('the end of a job is not yet agreed', { id, reason: messageOf(error) })
        await delay(1000, undefined, { ref: false })
      }
    }
  }

  #report({ job, runtime }: Run, how: 'final' | 'accident' | 'yield', end: End): Promise<unknown> {
    const [cell, report] = [this.#node.cellState!, { job: job.id, turn: job.turn, how, end }]
    if (runtime === undefined) return cell.submit(requestOf(jobReport, report))
    return cell.submit(requestOf(job.parsed.random ? jobReportRandom : jobReportFrom, { ...report, runtime }))
  }

  async #attempt(run: Run): Promise<End> {
    const { content } = this.#node
    const { signal } = run.halt
    signal.throwIfAborted()
    // A job that has had an accident may have caused it, so it gets a process of its own.
    const sandbox = run.job.retries > 0 ? new Sandbox() : this.sandbox
    try {
      const end = await this.#compute(run, sandbox)
      return run.log.length === 0 ? end : { ...end, log: await storeFile(content, Buffer.concat(run.log), signal) }
    } finally {
      if (sandbox !== this.sandbox) await sandbox.stop()
    }
  }

  async #compute(run: Run, sandbox: Sandbox): Promise<End> {
    const { content } = this.#node
    const { signal } = run.halt
    // Other operators get the job without its gate.
    const [{ whenLocked: _gate, ...parsed }, { id, terms, first }] = [run.job.parsed, run.job]
    const previous = parsed.after && this.#jobStore.get(parsed.after)?.end?.result
    // The job that it follows has been submitted again in the meantime.
    if (parsed.after !== undefined && previous === undefined) return YIELDED
    const spec = previous === undefined ? parsed : withPrevious(parsed, previous)
    // A result without a runtime was made when all modules had a seed of zeros, and a rerun must be able to confirm it.
    const hadZeros = first !== undefined && terms.operators === 1 && !this.#jobStore.runtimesOf(id).has(first)
    const options: Parameters<typeof runSpec>[2] = {
      signal,
      timeLimitMs: 1000 * terms.timeLimitSeconds,
      onStart: () => (run.phase = 'running'),
      onLog: (bytes) => run.log.push(bytes),
    }
    const outcome = await runSpec(
      { get: content.fetching(), sandbox },
      spec,
      options,
      hadZeros ? new Uint8Array(16) : undefined,
    )
    if ('cause' in outcome) return { state: 'failed', ...outcome }
    const { exitCode } = outcome
    if (exitCode === 0 && terms.operators > 1) {
      run.phase = 'checking'
      const end = await this.#checker.check(spec, terms, outcome, signal)
      // The votes name the runtime of a result that only other operators have made.
      if (end.result === (await resultCid(outcome, signal))) run.runtime = outcome.runtime
      return end
    }
    const earlier = this.#resultOfOtherEngine(run.job, outcome.runtime)
    if (earlier !== undefined && earlier !== (await resultCid(outcome, signal)))
      return { message: NOT_COMPARED, ...endWith(earlier, await exitCodeOf(content, earlier, signal)) }
    if (!hadZeros) run.runtime = outcome.runtime
    return endWith(await storeResult(content, outcome, signal), exitCode)
  }

  /** A difference from such a result is no dispute. It may also come from a member that has taken the job over meanwhile. */
  #resultOfOtherEngine({ id, parsed }: Entry, runtime: string | undefined): string | undefined {
    const job = parsed.random ? undefined : this.#jobStore.get(id)
    const result = job?.end?.result ?? job?.first
    return result && engineIn(this.#jobStore.runtimesOf(id).get(result)) !== engineIn(runtime) ? result : undefined
  }
}

function endWith(result: string, exitCode: number): End {
  if (exitCode === 0) return { state: 'done', result, exitCode }
  return { state: 'failed', result, exitCode, cause: 'exit', message: `the program exited with code ${exitCode}` }
}
