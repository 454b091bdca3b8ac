/** What an operator makes of a printed action. They know only that action, and which of their machines are lost. */
import type { Action, Command } from '../../../protocols/shared/advice.ts'
import type { Answer, Complaint, Node, Order, Remedy } from './types.ts'
import { isFull, isRunning, type World } from './world.ts'

/** The last words of the verbs that change nothing. */
const READING = ['doctor', 'status', 'ls', 'plan', 'sources', 'stable']
/** These ask before they act. */
const ASKING = ['cell rejoin', 'member replace', 'signal forget']

export const isReading = ({ verb }: Action): boolean => READING.includes(verb.split(' ').at(-1)!)
const isCalled = ({ names, peerId }: Node, word: string): boolean => peerId === word || names.includes(word)
const isLost = (world: World, word: string): boolean =>
  world.cells.some(({ name, isGone }) => name === word && isGone) ||
  (world.nodes.some((one) => isCalled(one, word) && one.state !== 'joining') &&
    !world.members().some((one) => isCalled(one, word)))

/** @param attempt - where any one of several nodes will do, each attempt takes another */
export function findPlaces(world: World, node: Node, { on, names }: Command, attempt = 0): Node[] {
  const takeOne = (nodes: Node[]): Node[] => (nodes.length === 0 ? [] : [nodes[attempt % nodes.length]])
  // The newest machine is the most likely to have the cell.
  const others = world
    .members()
    .filter((one) => one !== node)
    .reverse()
  const full = others.filter(isFull).sort((a, b) => Number(b.kind === 'voter') - Number(a.kind === 'voter'))
  switch (on) {
    case 'here':
      return [node]
    case 'nodes':
      return names === undefined
        ? world.fullNodes(node.cell)
        : world.members().filter((one) => names.some((name) => isCalled(one, name)))
    case 'fellow':
      return takeOne(full.filter(({ cell }) => cell === node.cell))
    case 'members':
      return others.filter(({ cell }) => cell === node.cell)
    case 'cells':
      return names?.flatMap((name) => takeOne(full.filter(({ cell }) => cell.name === name))) ?? takeOne(full)
    case 'validators':
      return full
    default:
      return []
  }
}

/** Whether no other member is left that has the state of the cell, as far as they have said. */
export function isLast(world: World, node: Node): boolean {
  return !node.mayBeOut && world.fullNodes(node.cell).every((one) => one === node || one.lacksState)
}

/** Whether a voter runs, and the only other voter of its cell does not start because of its stores. */
function isBesideDamage(world: World, node: Node): boolean {
  const others = world.fullNodes(node.cell).filter((one) => one !== node && one.kind === 'voter')
  const isDown = (one: Node): boolean => one.isDamaged === true && !isRunning(one)
  return node.kind === 'voter' && isRunning(node) && others.length === 1 && others.every(isDown)
}

/** Whether what the action takes for granted is true, as far as the machines tell. */
function holds(world: World, { action, places, sources }: Order): boolean {
  switch (action.if) {
    case 'lost':
      return action.args.some((word) => isLost(world, word))
    case 'stolen':
      return world.nodes.some((one) => one.isStolen && action.args.some((word) => isCalled(one, word)))
    case 'replaced':
      return [...places, ...sources].some(({ cell }) =>
        world.nodes.some((one) => one.cell === cell && isFull(one) && one.state !== 'member'),
      )
    case 'last':
      return places.every((one) => isLast(world, one))
    case 'damaged':
      return places.every((one) => isBesideDamage(world, one))
    case 'chosen':
    case 'content-lost':
      return false
    default:
      return true
  }
}

function findRemedy(world: World, { verb }: Action): Remedy | undefined {
  return world.features.map(({ remedies }) => remedies?.[verb]).find(Boolean)
}

/** @returns undefined if the operator cannot or need not take the action */
export function findOrder(world: World, complaint: Complaint, printed: Action, attempt = 0): Order | undefined {
  const isKept = (word: string): boolean => printed.args[0] !== '--lost' || word === '--lost' || isLost(world, word)
  const action = { ...printed, args: printed.args.filter(isKept) }
  const places = findPlaces(world, complaint.node, action, attempt)
  const sources = action.from === undefined ? [] : findPlaces(world, complaint.node, action.from, attempt)
  const order = { complaint, action, places, sources, holds: false }
  order.holds = places.length > 0 && (action.from === undefined || sources.length > 0) && holds(world, order)
  const remedy = findRemedy(world, action)
  // Every machine runs once the faults have ended.
  const hasEffect = action.verb === 'run' ? action.needs === 'stop' : !isReading(action)
  return (remedy?.applies ? remedy.applies(order) : order.holds && hasEffect) ? order : undefined
}

/** Types the command in each of its places. @returns the first answer that is a failure, or else the last */
export async function typeOrder(world: World, { action, places }: Order): Promise<Answer | undefined> {
  const answers: Answer[] = []
  for (const node of places) {
    if (action.needs === 'stop') await world.stop(node)
    const yes = ASKING.includes(action.verb) && !action.args.includes('--agree') ? ['--yes'] : []
    if (action.verb !== 'run') answers.push(await world.type(node, [...action.verb.split(' '), ...action.args, ...yes]))
    if (action.needs === 'restart') await world.stop(node)
  }
  return answers.find(({ ok }) => !ok) ?? answers.at(-1)
}

export function carryOut(world: World, order: Order): Promise<Answer | void> {
  return findRemedy(world, order.action)?.follow?.(order) ?? typeOrder(world, order)
}
