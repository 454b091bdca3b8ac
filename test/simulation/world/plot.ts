/** Draws the steps of a seed: a small mesh, the action at which the seed aims, and then rounds of a few kinds of work and fault. */
import type { Dice } from '../dice.ts'
import { drawSentence } from './sentence.ts'
import { parseStep, SETTLE, type Step } from './story.ts'
import type { Action } from './types.ts'
import type { World } from './world.ts'

/** The nodes that join the founder. Small cells are likelier, because they have fewer ways out and cost less. */
const HOUSEHOLDS = [
  [],
  [],
  ['sleeper'],
  ['sleeper'],
  ['sleeper', 'sleeper'],
  ['voter'],
  ['voter', 'voter'],
  ['voter', 'voter'],
  ['voter', 'sleeper'],
]
const OPERATORS = [1, 1, 1, 1, 2, 2, 2, 2, 2, 3, 4]
const NEWCOMERS = ['light', 'sleeper', 'voter', 'new operator']
const OVERLAP_CHANCE = 0.6
/** A quick command reaches its node after 50 ms, and has its answer soon after. */
const COMMAND_MS = 90
const SHORTEST_ROUND = 4
const LONGEST_ROUND = 10
/** Only one pair of nodes may fit the blanks of a sentence. */
const FILLINGS = 200

interface PlotOptions {
  seed: number
  /** How often each action has run so far. */
  counts: Record<string, number>
  isPossible(sentence: string): boolean
  stepsLeft(): number
  /** The kinds of action, if the seed is not to draw them. */
  kinds?: string[]
}

function drawWeighted<T>(dice: Dice, entries: [T, number][]): T {
  let rest = dice.next() * entries.reduce((sum, [, weight]) => sum + weight, 0)
  return entries.find(([, weight]) => (rest -= weight) < 0)![0]
}

function* drawMesh(world: World, dice: Dice): Generator<string> {
  const founder = world.unusedName()
  yield `${founder} founds a mesh`
  for (let operators = dice.pick(OPERATORS)!; operators > 1; operators--)
    yield `${world.unusedName()} joins ${founder} as a new operator`
  const others = dice.chance(0.35) ? [dice.pick(['light', 'light', 'witness', 'relay'])] : []
  for (const kind of [...dice.pick(HOUSEHOLDS)!, ...others]) yield `${world.unusedName()} joins ${founder} as a ${kind}`
  if (dice.chance(0.5)) yield `${founder} makes a backup`
}

/** @returns the kinds of work and of fault that a seed uses */
function drawKinds(world: World, dice: Dice, chosen?: string[]): { work: string[]; faults: string[] } {
  const [work, faults] = ['work', 'faults'].map((group) =>
    world.features.flatMap((one) => Object.entries(one[group] ?? {})),
  )
  const known = ['keys', ...[...work, ...faults].map(([kind]) => kind)]
  const unknown = chosen?.find((kind) => !known.includes(kind))
  if (unknown !== undefined) throw new RangeError(`There is no kind "${unknown}". The kinds are ${known.join(', ')}.`)
  const draw = (entries: [string, number][], count: number): string[] =>
    chosen?.filter((kind) => entries.some(([one]) => one === kind)) ??
    Array.from({ length: count }, () => drawWeighted(dice, entries))
  return { work: draw(work, dice.whole(2, 3)), faults: draw(faults, dice.whole(1, 3)) }
}

/** Work and faults mostly take turns, so that a fault meets the nodes that are at work. */
export function* drawSteps(world: World, dice: Dice, options: PlotOptions): Generator<Step> {
  const { seed, counts, isPossible, stepsLeft, kinds } = options
  const actions = world.features
    .flatMap((feature) => Object.entries(feature.actions ?? {}))
    .filter(([, { onlyInStories }]) => !onlyInStories)
  const { work, faults } = drawKinds(world, dice, kinds)
  // Chance alone leaves out a quarter of the actions in a hundred seeds, so consecutive seeds aim at each in turn.
  const aims = actions.filter(([, { kind }]) => kinds?.includes(kind) ?? true)
  const [aimTemplate, aim] = aims[seed % aims.length]
  if (kinds === undefined) (world.features.some((one) => one.faults?.[aim.kind]) ? faults : work)[0] = aim.kind
  let [recent, wasWork] = [[world.unusedName()], false]
  const fill = (template: string, tries = FILLINGS): Step | undefined => {
    while (tries-- > 0) {
      const step = parseStep(drawSentence(template, world, dice, recent))
      if (isPossible(step.sentence)) return step
    }
    return undefined
  }
  const begin = ({ sentence }: Step, { kind, lastsMs = COMMAND_MS }: Action): Step => {
    wasWork = !faults.includes(kind)
    recent = sentence.split(' ')
    return dice.chance(OVERLAP_CHANCE) ? { sentence, overlapMs: dice.whole(1, lastsMs) } : { sentence }
  }
  function* pursueAim(): Generator<Step> {
    for (const needs = [...(aim.needs ?? [])]; counts[aimTemplate] === 0;) {
      const step = fill(aimTemplate)
      if (step !== undefined) return yield begin(step, aim)
      if (needs.length === 0) return
      const need = fill(needs.shift()!)
      if (need !== undefined) yield need
    }
  }
  const drawAction = (): Step | undefined => {
    for (let rounds = 0; rounds < 20; rounds++) {
      const isWork = dice.chance(wasWork ? 0.35 : 0.8)
      const kind = (dice.chance(0.85) && dice.pick(isWork ? work : faults)) || 'keys'
      const weights = actions
        .filter(([, one]) => one.kind === kind)
        .map(([template, one]) => [[template, one], (one.weight ?? 1) / (1 + counts[template])])
      for (let tries = 0; tries < 20; tries++) {
        const [template, action] = drawWeighted(dice, weights)
        const step = fill(template, 5)
        if (step !== undefined) return begin(step, action)
      }
    }
    return undefined
  }
  // Whatever has happened, a cell must outlive its voters. That comes last, because a dead end ends the run.
  const drawLastAccident = (): Step | undefined => {
    const sentence = drawSentence('all voters around {node} are lost', world, dice, recent)
    return (kinds?.includes('loss') ?? true) && dice.chance(0.5) && isPossible(sentence) ? { sentence } : undefined
  }
  for (const sentence of drawMesh(world, dice)) if (isPossible(sentence)) yield { sentence }
  while (world.members().length > 0) {
    yield* pursueAim()
    const isNight = dice.chance(0.6)
    for (const { id, kind } of world.members()) {
      const sentence = `${id} is switched off`
      if (kind === 'sleeper' && isNight && dice.chance(0.85) && isPossible(sentence)) yield { sentence }
    }
    const length = dice.whole(SHORTEST_ROUND, LONGEST_ROUND)
    for (let done = 0; done < length || stepsLeft() <= SHORTEST_ROUND; done++) {
      const step = (stepsLeft() === 1 && drawLastAccident()) || drawAction()
      if (step === undefined) break
      yield step
    }
    if (dice.chance(0.2)) yield { sentence: `${dice.whole(20, 90)} s pass` }
    yield { sentence: SETTLE }
    const newcomer = drawSentence(`{new} joins {node} as a ${dice.pick(NEWCOMERS)}`, world, dice, recent)
    if (dice.chance(0.4) && isPossible(newcomer)) yield { sentence: newcomer }
  }
}
