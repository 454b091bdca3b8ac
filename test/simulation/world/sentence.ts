/**
 * A step is a sentence with blanks. `{node}` is a member, `{retired}` is a former one, `{new}` is a name that nothing has
 * yet, `{1..60}` is a whole number, and `{cut|zeroed}` is one of these words. A range limits only what is drawn,
 * and a repeated word is drawn more often.
 */
import type { Dice } from '../dice.ts'
import type { Node } from './types.ts'
import type { World } from './world.ts'

const BLANK = /\{([^}]+)\}/g
const RANGE = /^(\d+)\.\.(\d+)$/
const STATES = { node: 'member', retired: 'retired' }

function findNodes(world: World, blank: string): Node[] {
  return world.nodes.filter(({ state }) => state === STATES[blank])
}

/** Fills the blanks at random. It prefers small numbers, and the nodes to which something has just happened. */
export function drawSentence(template: string, world: World, dice: Dice, recent: string[]): string {
  return template.replaceAll(BLANK, (_, blank: string) => {
    const [, least, most] = RANGE.exec(blank)?.map(Number) ?? []
    if (least !== undefined) return String(least - 1 + Math.floor((most - least + 2) ** dice.next()))
    if (blank === 'new') return world.unusedName()
    if (!(blank in STATES)) return dice.pick(blank.split('|'))!
    const nodes = findNodes(world, blank)
    const named = nodes.filter(({ id }) => recent.includes(id))
    const near = nodes.filter(({ cell }) => named.some((one) => one.cell === cell))
    return (dice.pick(dice.pick([named, named, near, nodes])!) ?? dice.pick(nodes))?.id ?? 'nobody'
  })
}

/** @returns the words in the blanks, or undefined if the sentence has another form */
export function matchSentence(template: string, sentence: string): string[] | undefined {
  const pattern = template.replaceAll(BLANK, (_, blank: string) => {
    if (RANGE.test(blank)) return '(\\d+)'
    return blank.includes('|') ? `(${blank})` : '([a-z0-9-]+)'
  })
  return new RegExp(`^${pattern}$`).exec(sentence)?.slice(1)
}

/** @returns the values of the blanks, or undefined if a node does not exist or a new name is taken */
export function resolveBlanks(template: string, sentence: string, world: World): unknown[] | undefined {
  const words = matchSentence(template, sentence)!
  const values = [...template.matchAll(BLANK)].map(([, blank], at) => {
    const word = words[at]
    if (blank in STATES) return findNodes(world, blank).find(({ id }) => id === word)
    if (blank === 'new') return world.isNameTaken(word) ? undefined : word
    return RANGE.test(blank) ? Number(word) : word
  })
  return values.includes(undefined) ? undefined : values
}
