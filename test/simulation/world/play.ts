/** Plays one seed or story on a simulated system. */
import { setTimeout as delay } from 'node:timers/promises'
import { Dice } from '../dice.ts'
import type { System } from '../system/index.ts'
import { collectComplaints, followAdvice } from './advice.ts'
import { Failure } from './failure.ts'
import { findKnownFailure } from './known-failures.ts'
import { drawSteps } from './plot.ts'
import { matchSentence, resolveBlanks } from './sentence.ts'
import { formatStep, SETTLE, type Step, type Story } from './story.ts'
import type { Action, Feature } from './types.ts'
import { World } from './world.ts'

/** The faults last at least this long after the last step. A check waits longer for an answer that may lag. */
const NOTICE_MS = 8000

export interface Plan extends Omit<Story, 'steps'> {
  /** The steps of a story, or how many the seed draws. */
  steps: Step[] | number
  kinds?: string[]
  /** A step that is not possible is left out. Otherwise it is an error in the story. */
  isLenient?: boolean
}

export interface Found {
  check: string
  detail: string
  /** Its name in the list of known failures. */
  known?: string
}

export interface Played {
  /** The steps that were taken. */
  story: Story
  failures: Found[]
  /** The steps, with the commands that the operators typed. */
  transcript: string[]
  /** How often each action ran. */
  counts: Record<string, number>
  /** The actions that no seed draws, with the reasons. */
  onlyInStories: Record<string, string | undefined>
  /** How many steps began while another was unfinished. */
  overlaps: number
}

export class Play {
  readonly #plan: Plan
  readonly #world: World
  readonly #actions: Record<string, Action>
  readonly #played: Played
  readonly #unfinished = new Set<Promise<unknown>>()
  readonly #end = Promise.withResolvers<void>()
  /** The length of the transcript when the checks last passed. */
  #roundStart = 0

  constructor(system: System, plan: Plan, features: ((world: World) => Feature)[], log: (line: string) => void) {
    this.#plan = plan
    this.#world = new World(system, {
      note: (line, isTyped) => {
        log(`${(system.nowMs / 1000).toFixed(3).padStart(9)} ${line}`)
        if (isTyped) this.#played.transcript.push(line.startsWith('#') ? line : `  ${line}`)
      },
      report: (failure) => this.#record(failure).known ?? this.#end.resolve(),
    })
    this.#world.features.push(...features.map((create) => create(this.#world)))
    this.#actions = Object.assign({}, ...this.#world.features.map(({ actions }) => actions))
    const counts = Object.fromEntries([SETTLE, ...Object.keys(this.#actions)].map((template) => [template, 0]))
    const story = { seed: plan.seed, program: plan.program, steps: [] }
    const onlyInStories = Object.fromEntries(
      Object.entries(this.#actions).map(([template, one]) => [template, one.onlyInStories]),
    )
    this.#played = { story, failures: [], transcript: [], counts, onlyInStories, overlaps: 0 }
  }

  /** @throws {RangeError} for a plan that cannot be played, and any error of the simulator itself */
  async run(): Promise<Played> {
    this.#takeSteps().then(this.#end.resolve, this.#abort)
    await Promise.race([this.#end.promise, this.#world.system.failure])
    this.#world.writeLogs()
    return structuredClone(this.#played)
  }

  readonly #abort = (error: unknown): void => {
    if (!(error instanceof Failure)) return this.#end.reject(error)
    this.#record(error)
    this.#end.resolve()
  }

  #record({ check, message }: Failure): Found {
    const { failures, transcript } = this.#played
    const detail = message.replaceAll(/.+/g, (line) => this.#world.shorten(line))
    const found = { check, detail, known: findKnownFailure(check, detail, transcript, this.#roundStart) }
    this.#world.note(`FAILED: ${check}: ${detail}`)
    if (!failures.some((one) => one.check === check && one.known === found.known)) failures.push(found)
    return found
  }

  async #takeSteps(): Promise<void> {
    const { seed, steps, kinds } = this.#plan
    const isPossible = (sentence: string): boolean => this.#prepare(sentence) !== undefined
    if (Array.isArray(steps)) for (const { sentence } of steps) if (sentence !== SETTLE) this.#findTemplate(sentence)
    const stepsLeft = (): number => steps - this.#played.story.steps.length
    const all = Array.isArray(steps)
      ? steps
      : drawSteps(this.#world, new Dice(seed), {
          seed,
          counts: this.#played.counts,
          isPossible,
          stepsLeft,
          kinds,
        }).take(steps)
    for (const step of all) {
      if (step.sentence !== SETTLE) await this.#take(step)
      else {
        await this.#settle()
        this.#played.story.steps.push(step)
      }
    }
    if (this.#world.happened.size > 0) await this.#settle()
  }

  #describeMembers(): string {
    const members = this.#world
      .members()
      .map(({ id, kind, process }) => `${id} (${kind}, ${process ? 'running' : 'stopped'})`)
    return members.join(', ') || 'none'
  }

  #findTemplate(sentence: string): string {
    const template = Object.keys(this.#actions).find((one) => matchSentence(one, sentence))
    if (template !== undefined) return template
    throw new RangeError(`"${sentence}" is no step. The steps are:\n  ${Object.keys(this.#played.counts).join('\n  ')}`)
  }

  /** @returns undefined if the step is not possible now */
  #prepare(sentence: string): { template: string; values: unknown[] } | undefined {
    const template = this.#findTemplate(sentence)
    const { allows = () => true } = this.#actions[template]
    const values = resolveBlanks(template, sentence, this.#world)
    return values && allows(...values) ? { template, values } : undefined
  }

  async #take(step: Step): Promise<void> {
    // A story must outlive a change of the product's pace, so its step waits for what an unfinished one still brings.
    while (this.#unfinished.size > 0 && !this.#prepare(step.sentence)) await delay(50)
    const prepared = this.#prepare(step.sentence)
    if (prepared === undefined && this.#plan.isLenient) return
    if (prepared === undefined)
      throw new RangeError(
        `The step "${step.sentence}" is not possible here. The members are: ${this.#describeMembers()}.`,
      )
    const { kind, run } = this.#actions[prepared.template]
    this.#world.note(`# ${formatStep(step)}`, true)
    this.#world.happened.add(kind)
    this.#world.stepsBegun++
    this.#played.story.steps.push(step)
    this.#played.counts[prepared.template]++
    if (this.#unfinished.size > 0) this.#played.overlaps++
    const work = Promise.try(run, ...prepared.values)
      .then(() => this.#callFeatures('afterStep'))
      .catch(this.#abort)
      .finally(() => this.#unfinished.delete(work))
    this.#unfinished.add(work)
    await (step.overlapMs === undefined ? work : Promise.race([work, delay(step.overlapMs)]))
  }

  async #settle(): Promise<void> {
    const world = this.#world
    await Promise.all(this.#unfinished)
    if (world.nodes.length === 0) return
    this.#played.counts[SETTLE]++
    await delay(NOTICE_MS)
    await this.#callFeatures('checkDuringFaults')
    world.note(`# ${SETTLE}`, true)
    await this.#callFeatures('endFaults')
    await followAdvice(world)
    await this.#callFeatures('check').catch(async (error) => {
      // `doctor` may need a minute to notice a problem, so the operators ask it again when something does not work.
      if (!(error instanceof Failure) || (await collectComplaints(world)).length === 0) throw error
      await followAdvice(world)
      await this.#callFeatures('check')
    })
    for (const cell of world.cells) world.ledger.close(cell, world.fullNodes(cell))
    world.happened.clear()
    world.stepsBegun = 0
    this.#roundStart = this.#played.transcript.length
  }

  async #callFeatures(hook: 'afterStep' | 'checkDuringFaults' | 'endFaults' | 'check'): Promise<void> {
    for (const feature of this.#world.features) await feature[hook]?.()
  }
}
