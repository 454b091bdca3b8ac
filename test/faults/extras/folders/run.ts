/**
 * One seed of the random folder test. In each round a few actions run at once while people edit, and then the oracle
 * judges. The seed fixes the actions and their pauses but not the pace of the nodes, so a failure keeps its trace.
 */
import { writeFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { Operators } from '../../../helpers/chain/operators.ts'
import type { RunOptions } from '../../../helpers/kairos.ts'
import { Dice } from '../../../simulation/dice.ts'
import { DISTURBING, EXCLUSIVE, HARMLESS } from './actions.ts'
import { checkHost, checkRound } from './checks.ts'
import { checkWitness, RESTORES } from './restores.ts'
import { DEVICES, World } from './world.ts'

const ACTIONS = { ...HARMLESS, ...DISTURBING, ...EXCLUSIVE, ...RESTORES }

function shuffled<T>(list: T[], dice: Dice): T[] {
  const ranked = list.map((item) => ({ item, rank: dice.next() }))
  return ranked.sort((a, b) => a.rank - b.rank).map(({ item }) => item)
}

/** Deals every action, and two of the restores, into a round. One more round has only harmless actions, so that no command may fail in it. */
function deal(dice: Dice): string[][] {
  const exclusive = [...Object.keys(EXCLUSIVE), ...shuffled(Object.keys(RESTORES), dice).slice(0, 2)]
  const rounds = shuffled([...exclusive.map((name) => [name]), []], dice)
  for (const [at, name] of shuffled(Object.keys({ ...HARMLESS, ...DISTURBING }), dice).entries())
    rounds[at % rounds.length]!.push(name)
  return [shuffled(Object.keys(HARMLESS), dice).slice(0, 4), ...rounds]
}

/** The pauses grow, so that a slow round does not get ever more work. */
async function keepEditing(world: World, dice: Dice, actions: Promise<unknown>): Promise<void> {
  const ended = actions.then(() => true)
  for (let meanMs = 50; !(await Promise.race([ended, delay(dice.exponential(meanMs))])); meanMs *= 1.1) {
    world.edit(dice.pick(DEVICES)!, dice, (person) => person.changeSomething())
  }
}

async function play(world: World, dice: Dice, rounds: string[][]): Promise<void> {
  await world.found()
  world.edit('desk', dice, (person) => person.addAlbum())
  await world.addFolder()
  // A test that expects a fault of the rounds must not accept one of the setup.
  let version = await checkRound(world, undefined, dice.fork()).catch((cause: unknown) => {
    throw new Error('the run failed before its first round', { cause })
  })
  await checkHost(world)
  const begin = async (name: string, own: Dice) => {
    await delay(own.between(0, 1000))
    await ACTIONS[name]!(world, own, own.pick(DEVICES)!)
  }
  for (const names of rounds) {
    world.note(`round: ${names.join(', ')}`)
    world.isDisturbed = names.some((name) => !(name in HARMLESS))
    await keepEditing(world, dice.fork(), Promise.all(names.map((name) => begin(name, dice.fork()))))
    world.note('the round has ended')
    version = await checkRound(world, version, dice.fork())
    checkWitness(world)
  }
  await checkHost(world)
}

interface Options {
  /** The actions of each round, instead of all actions in a random order. */
  rounds?: string[][]
  /** The program of the laptop, if it runs on another system. */
  laptop?: Pick<RunOptions, 'node' | 'bin'>
}

/** @returns the commands that were started */
export async function runSeed(seed: number, options: Options = {}): Promise<string[]> {
  const dice = new Dice(seed)
  const world = new World(await Operators.open())
  if (options.laptop !== undefined) world.mesh.stage.programs.set('laptop', options.laptop)
  const work = () => play(world, dice.fork(), options.rounds ?? deal(dice))
  try {
    await world.mesh.stage.keeping(work)
    return [...world.commands]
  } finally {
    world.end()
    writeFileSync(process.env['FOLDER_TRACE'] ?? world.path('trace.log'), world.trace.join('\n'))
    await world.mesh.close()
  }
}
