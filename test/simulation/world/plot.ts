/** Draws the steps of a seed: a small mesh, and then rounds of a few kinds of work and fault. */
import type { Dice } from '../dice.ts'
import { drawSentence } from './sentence.ts'
import { SETTLE, type Step } from './story.ts'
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
const LONGEST_OVERLAP_MS = 20_000

type IsPossible = (sentence: string) => boolean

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

/** @param chosenKinds - the kinds of action, if the seed is not to draw them */
export function* drawSteps(world: World, dice: Dice, isPossible: IsPossible, chosenKinds?: string[]): Generator<Step> {
  const drawKinds = (group: 'work' | 'faults', count: number): string[] => {
    const entries = world.features.flatMap((feature) => Object.entries(feature[group] ?? {}))
    return Array.from({ length: count }, () => drawWeighted(dice, entries))
  }
  const drawn = [...drawKinds('work', dice.whole(2, 3)), ...drawKinds('faults', dice.whole(1, 3))]
  const kinds = [...(chosenKinds ?? drawn), 'keys']
  const actions: [string, Action][] = world.features.flatMap((feature) => Object.entries(feature.actions ?? {}))
  const unknown = kinds.find((kind) => !actions.some(([, action]) => action.kind === kind))
  if (unknown !== undefined) {
    const known = new Set(actions.map(([, { kind }]) => kind))
    throw new RangeError(`No action is of the kind "${unknown}". The kinds are ${[...known].join(', ')}.`)
  }
  let recent = [world.unusedName()]
  const drawAction = (): string | undefined => {
    for (let rounds = 0; rounds < 20; rounds++) {
      const kind = dice.pick(kinds)
      const weights = actions.map(([template, one]) => [template, one.kind === kind ? (one.weight ?? 1) : 0])
      for (let tries = 0; tries < 10; tries++) {
        const sentence = drawSentence(drawWeighted(dice, weights), world, dice, recent)
        if (isPossible(sentence)) return sentence
      }
    }
    return undefined
  }
  for (const sentence of drawMesh(world, dice)) if (isPossible(sentence)) yield { sentence }
  for (;;) {
    for (const { id, kind } of world.members())
      if (kind === 'sleeper' && dice.chance(0.5)) yield { sentence: `${id} is switched off` }
    for (let left = dice.whole(4, 10), sentence; left > 0 && (sentence = drawAction()); left--) {
      recent = sentence.split(' ')
      const overlapMs = Math.round(30 * (LONGEST_OVERLAP_MS / 30) ** dice.next())
      yield dice.chance(OVERLAP_CHANCE) ? { sentence, overlapMs } : { sentence }
    }
    yield { sentence: SETTLE }
    const newcomer = drawSentence(`{new} joins {node} as a ${dice.pick(NEWCOMERS)}`, world, dice, recent)
    if (dice.chance(0.4) && isPossible(newcomer)) yield { sentence: newcomer }
  }
}
