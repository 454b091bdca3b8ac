/**
 * One seed of the random test of membership. In each step two actions run at once while members write, a node is killed
 * in the middle of each, and the operators follow `doctor`. The seed fixes the choices but not the pace of the nodes, so
 * a failure keeps its trace.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { Stage } from '../../helpers/processes.ts'
import { Dice } from '../../simulation/dice.ts'
import { ACTIONS } from './actions.ts'
import { followAdvice } from './advice.ts'
import { checkNewOperator, checkStep, write } from './checks.ts'
import { foundMesh, join } from './joining.ts'
import { World, type Cell, type Kind, type Machine } from './world.ts'

/** An action, the position of its cell among the operators, and the kind of machine that it concerns. */
export type Choice = [action: string, cell: number, kind?: Kind]

interface Options {
  /** The actions of each step, or the number of random steps. */
  steps: Choice[][] | number
  /** How many operators the mesh has before the first step. The default is two. */
  operators?: number
  /** No step begins after this time of `performance.now()`. */
  endMs?: number
  /** The program of the nodes, if it is not that of this checkout. */
  bin?: string
  /** How long anything may take before the test fails. */
  patienceMs?: number
}

interface Planned {
  name: string
  cell: Cell
  work: () => Promise<unknown>
}

function plan(world: World, dice: Dice, given: Choice[] | undefined): Planned[] {
  const taken = new Set<Machine>()
  const planned: Planned[] = []
  const draw = (): Choice => [dice.pick(Object.keys(ACTIONS))!, dice.whole(0, world.cells.length - 1)]
  while (planned.length < (given?.length ?? 2)) {
    const [name, at, kind] = given?.[planned.length] ?? draw()
    const cell = world.cells[at]!
    const work = ACTIONS[name]!({ world, dice: dice.fork(), cell, taken, kind })
    if (work !== undefined) planned.push({ name, cell, work })
    else if (given !== undefined) throw new Error(`${name} is not possible in ${cell.name}`)
  }
  // The members that nobody needs may miss the whole step.
  for (const machine of world.members())
    if (machine.kind !== 'voter' && !taken.has(machine) && dice.chance(0.6)) machine.state = 'away'
  return planned
}

async function keepWriting(world: World, dice: Dice, actions: Promise<unknown>): Promise<void> {
  const ended = actions.then(() => true)
  for (let meanMs = 200; !(await Promise.race([ended, delay(dice.exponential(meanMs))])); meanMs *= 1.1) {
    const machine = dice.pick(world.members())
    if (machine?.process !== undefined) await write(world, machine)
  }
}

async function step(world: World, dice: Dice, given: Choice[] | undefined): Promise<void> {
  const planned = plan(world, dice.fork(), given)
  const absent = world.machines.filter(({ state }) => state === 'away')
  const names = planned.map(({ name, cell }) => `${name} in ${cell.name}`)
  world.note(`step: ${names.join(', ')}; away: ${absent.map(({ id }) => id).join(', ')}`)
  await Promise.all(absent.map((machine) => world.stop(machine)))
  const actions = Promise.all(planned.map(({ work }) => work()))
  await Promise.all([keepWriting(world, dice.fork(), actions), followAdvice(world, actions)])
  world.note('the actions have ended')
  const keepsOperator = given === undefined && world.cells.length < 3 && dice.chance(0.3)
  const changed = planned.map(({ cell }) => cell)
  await checkStep(world, changed, keepsOperator)
  world.note('the step has passed')
}

/** The mesh begins with a desktop and a laptop that sleeps, and a second operator. @returns the number of steps */
export async function runSeed(seed: number, options: Options): Promise<number> {
  const { steps, operators = 2, endMs = Infinity, bin, patienceMs = 300_000 } = options
  const dice = new Dice(seed)
  const world = new World(await Stage.open(), bin, patienceMs)
  const play = async () => {
    world.note(`seed ${seed} in ${world.stage.path()}`)
    const home = await foundMesh(world)
    await Promise.all([join(world, await world.newMachine(home, 'sleeper')), checkNewOperator(world, true)])
    while (world.cells.length < operators) await checkNewOperator(world, true)
    const all = typeof steps === 'number' ? Array.from({ length: steps }, () => undefined) : steps
    let done = 0
    while (done < all.length && performance.now() < endMs) await step(world, dice.fork(), all[done++])
    return done
  }
  try {
    // The failures of another program are expected, and leave nothing behind.
    return await (bin === undefined ? world.stage.keeping(play) : play())
  } finally {
    world.end()
    await world.stage.close()
  }
}
