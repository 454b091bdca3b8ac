import { CodedError, codeOf, messageOf, isCase } from '../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { programMemory } from '../../../base/host/memory.ts'
import { Runner, type Script } from '../sandbox/index.ts'
import { Lane, type Lost } from './lane.ts'
import { MAX_AWAKE, MAX_AWAKE_BYTES, SMALL_INSTANCE_BYTES, STEP_MEMORY_BYTES } from './limits.ts'
import { parseOutput, stepFailed, type Outcome, type SkillCall, stepOverran } from './outcome.ts'
import { blameOf, HinderedStep, type Blame } from './retries.ts'
import type { Opening, Turn } from './worker-messages.ts'

const MAX_CALLS = 64
const MAX_ANSWER_BYTES = 4_194_304
const MAX_CALLS_MS = 60_000
const SLEEP_AFTER_MS = 300_000
/** A script that has overrun its time runs in a thread of its own for this long, so that it delays no other. */
const APART_MS = 600_000
/** Agents keep this much, so that they still answer while jobs have reserved everything. */
const MIN_AWAKE_BYTES = 16_777_216

const budgetBytes = (): number => Math.min(MAX_AWAKE_BYTES, Math.max(MIN_AWAKE_BYTES, programMemory().freeBytes))
const maxRunning = (): number => Math.min(MAX_AWAKE, Math.floor(budgetBytes() / SMALL_INSTANCE_BYTES))

/** One agent as the engine sees it. The object's identity stands for the instance. */
export interface SandboxedAgent {
  readonly code: string
  script(): Script
  opening(): Opening
  call(call: SkillCall, signal: AbortSignal): Promise<unknown>
  log(line: string): void
}

/** Without a method, the reply lists the script's methods. */
export interface Message {
  method: string | null
  arg?: unknown
  from: string | null
}

interface Instance {
  id: number
  lane: Lane
  isBusy: boolean
  usedAt: number
  bytes: number
}

/** Runs the steps of agents in the runner process, and keeps the instances that were used last awake. */
export class Engine {
  /** Callers wait for agents, so these must get the processor on a busy machine too. They use at most two threads. */
  readonly #runner = new Runner('normal')
  readonly #now: () => number
  readonly #lanes: { usual?: Lane; apart?: Lane } = {}
  /** In the order of their last use. */
  readonly #awake = new Map<SandboxedAgent, Instance>()
  readonly #overran = new Map<string, number>()
  readonly #steps = new Semaphore((_, running) => running < maxRunning())
  readonly #unwatch = programMemory().onReserved(() => this.#trim())
  #lastId = 0
  #isStopped = false

  constructor(now: () => number) {
    this.#now = now
  }

  get awake(): number {
    return this.#awake.size
  }

  get pid(): number | undefined {
    return this.#runner.pid
  }

  isAwake(sandboxed: SandboxedAgent): boolean {
    return this.#awake.get(sandboxed)?.lane.isEnded === false
  }

  /** The caller must not overlap steps of one agent. @throws {CodedError} E_AGENT_FAILED, E_STOPPING */
  async run(sandboxed: SandboxedAgent, message: Message): Promise<Outcome> {
    await this.#steps.take()
    try {
      for (let accidents = 0; ;) {
        const result = await this.#attempt(sandboxed, message)
        if (!('isLost' in result)) return result
        if (result.cause?.isOverdue) throw stepOverran()
        if (result.cause && ++accidents === 3) throw new HinderedStep(result.cause.message)
      }
    } catch (error) {
      this.discard(sandboxed)
      if (isCase(error, 'out-of-time')) this.#overran.set(sandboxed.code, performance.now())
      throw error
    } finally {
      this.#steps.give()
    }
  }

  /** Puts an agent to sleep. Its next step gets a new instance. */
  discard(sandboxed: SandboxedAgent): void {
    const instance = this.#awake.get(sandboxed)
    this.#awake.delete(sandboxed)
    if (instance?.isBusy === false) instance.lane.discard(instance.id)
  }

  /** Puts idle agents to sleep, and ends the runner process when all sleep. */
  async rest(): Promise<void> {
    const now = performance.now()
    for (const [sandboxed, { isBusy, usedAt }] of this.#awake)
      if (!isBusy && now - usedAt > SLEEP_AFTER_MS) this.discard(sandboxed)
    for (const [code, at] of this.#overran) if (now - at > APART_MS) this.#overran.delete(code)
    if (this.#awake.size + this.#steps.used === 0) await this.#endRunner()
  }

  stop(): Promise<void> {
    this.#isStopped = true
    this.#unwatch()
    return this.#endRunner()
  }

  /** Puts idle agents to sleep, the least recently used first, until the rest fit into what jobs leave. */
  #trim(): void {
    let excessBytes = -budgetBytes()
    for (const { bytes } of this.#awake.values()) excessBytes += bytes
    for (const [sandboxed, { isBusy, bytes }] of this.#awake) {
      if (excessBytes <= 0) return
      if (isBusy) continue
      this.discard(sandboxed)
      excessBytes -= bytes
    }
  }

  #endRunner(): Promise<void> {
    for (const lane of Object.values(this.#lanes)) lane.end()
    return this.#runner.stop()
  }

  async #attempt(sandboxed: SandboxedAgent, message: Message): Promise<Outcome | Lost> {
    if (this.#isStopped) throw new CodedError('E_STOPPING', 'the node is stopping')
    const { instance, open } = this.#wake(sandboxed)
    // Idle agents may fill the budget, so the step gets room beyond it until `#trim` has run.
    const limitBytes = budgetBytes() + STEP_MEMORY_BYTES
    const turn: Turn = { type: 'turn', instance: instance.id, isFirst: true, input: '', now: this.#now(), limitBytes }
    let next: Turn = { ...turn, open, input: JSON.stringify({ begin: message }) }
    let [calls, signal]: [number, AbortSignal | undefined] = [0, undefined]
    const blames = new Set<Blame>()
    try {
      for (;;) {
        const report = await instance.lane.turn(next)
        if ('isLost' in report) return report
        const hasGrown = report.bytes > instance.bytes
        instance.bytes = report.bytes
        if (hasGrown) this.#trim()
        for (const line of report.logs) sandboxed.log(line)
        if (!report.isAwake) this.#awake.delete(sandboxed)
        if (report.failure !== undefined) throw report.isOverdue ? stepOverran() : stepFailed(report.failure)
        const output = parseOutput(report.output!)
        if (!Array.isArray(output)) return output
        if (!report.isAwake) throw new HinderedStep('the agents of this node have used up their memory')
        if ((calls += output.length) > MAX_CALLS) throw stepFailed('a step may use me.call at most 64 times')
        const input = await answersOf(sandboxed, output, (signal ??= AbortSignal.timeout(MAX_CALLS_MS)), blames)
        next = { ...turn, isFirst: false, input, now: this.#now() }
      }
    } catch (error) {
      // The script may have wrapped the error of a skill, or may have failed for lack of its answer.
      const blame = (['outage', 'unavailable'] as const).find((one) => blames.has(one))
      throw blame === undefined ? error : new HinderedStep(messageOf(error), blame)
    } finally {
      Object.assign(instance, { isBusy: false, usedAt: performance.now() })
      if (this.#awake.get(sandboxed) !== instance) instance.lane.discard(instance.id)
    }
  }

  #wake(sandboxed: SandboxedAgent): { instance: Instance; open?: Turn['open'] } {
    const known = this.#awake.get(sandboxed)
    this.#awake.delete(sandboxed)
    if (known?.lane.isEnded === false) {
      known.isBusy = true
      this.#awake.set(sandboxed, known)
      return { instance: known }
    }
    for (const [other, { isBusy }] of this.#awake) {
      if (this.#awake.size < MAX_AWAKE) break
      if (!isBusy) this.discard(other)
    }
    const kind = this.#overran.has(sandboxed.code) ? 'apart' : 'usual'
    if (this.#lanes[kind]?.isEnded !== false) this.#lanes[kind] = new Lane(this.#runner)
    const instance = { id: ++this.#lastId, lane: this.#lanes[kind], isBusy: true, usedAt: 0, bytes: 0 }
    instance.lane.provide(sandboxed.code, () => sandboxed.script())
    const open = { code: sandboxed.code, opening: sandboxed.opening() }
    this.#awake.set(sandboxed, instance)
    return { instance, open }
  }
}

/** The calls run one after the other, so that one agent cannot hold many large answers in the node's memory. */
async function answersOf(
  sandboxed: SandboxedAgent,
  calls: SkillCall[],
  signal: AbortSignal,
  blames: Set<Blame>,
): Promise<string> {
  const answers: string[] = []
  let bytes = 0
  for (const call of calls) {
    const answer = await sandboxed.call(call, signal).then(
      (value) => ({ value }),
      (error: unknown) => {
        blames.add(blameOf(error))
        return { error: { code: codeOf(error), message: messageOf(error) } }
      },
    )
    if (signal.aborted) throw new HinderedStep('the step waited more than 60 s for its skills')
    answers.push(JSON.stringify(answer))
    if ((bytes += answers.at(-1)!.length) > MAX_ANSWER_BYTES)
      throw stepFailed('the skills answered more than 4 MiB at once')
  }
  return `{"answers":[${answers.join(',')}]}`
}
