/** The kinds of restore beside that of the home cell from a whole backup. A new mesh has no other device, and is tested apart. */
import assert from 'node:assert/strict'
import { cpSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '../../../helpers/processes.ts'
import type { Dice } from '../../../simulation/dice.ts'
import { EXCLUSIVE, type Action } from './actions.ts'
import { CONFLICT, contentOf, filesIn } from './oracle.ts'
import { DEVICES, type World } from './world.ts'

/** A file that was written before a backup, and replaced on the same device afterwards. */
interface Witness {
  path: string
  older: string
  newer: string
}

const witnesses = new WeakMap<World, Witness>()

const settle = (world: World, devices = DEVICES) =>
  Promise.all(devices.map((device) => world.attempt(device, `folder status ${world.folder} --wait`)))

/** Saves a node between two edits of one file. */
async function saving(world: World, dice: Dice, save: () => Promise<unknown>): Promise<void> {
  const [path, writer] = [world.newName('witness'), dice.pick(DEVICES)!]
  const write = async (): Promise<string> => {
    let content = ''
    world.edit(writer, dice, (person) => {
      person.write(path)
      content = contentOf(readFileSync(join(world.directory(writer), path)))
    })
    await settle(world, [writer])
    await settle(world)
    return content
  }
  const older = await write()
  await save()
  witnesses.set(world, { path, older, newer: await write() })
  world.edit(writer, dice, (person) => person.addAlbum())
  world.oracle.hasLostHistory = world.oracle.mayRepeatThePast = true
}

/** Call this when all devices have the same files. */
export function checkWitness(world: World): void {
  const { path, older, newer } = witnesses.get(world) ?? {}
  witnesses.delete(world)
  const files = filesIn(world.directory('desk'))
  const isSetAside = [...files].some(([copy, content]) => content === newer && copy.replace(CONFLICT, '') === path)
  assert.ok(!isSetAside || files.get(path!) !== older, `older content has taken the name ${path}`)
}

async function fromBackup(world: World, dice: Dice, node: string, flags: string[]): Promise<void> {
  const [backup, key] = [world.path(world.newName('backup')), world.path(world.newName('key'))]
  await saving(world, dice, () => world.archive(node, ['backup', ...flags, '-o', backup]))
  await world.kill(node)
  world.wasRolledBack ||= node === 'desk'
  await world.insist(node, ['key', 'export', '-o', key])
  rmSync(world.path(node), { recursive: true })
  world.hasLostBlocks ||= flags.includes('--no-content')
  await world.archive(node, ['restore', backup, ...(flags.includes('--no-secrets') ? ['--key', key] : [])])
  await world.start(node)
  await world.insist(node, 'share confirm')
}

/** Puts back a copy of a stopped node's directory, and sometimes that of its files, with or without their times. */
async function fromCopy(world: World, dice: Dice, node: string): Promise<void> {
  const [preserveTimestamps, suffix] = [dice.chance(0.5), world.newName('-copy')]
  const places = [world.path(node), ...(dice.chance(0.6) ? [world.directory(node)] : [])]
  const copy = (from: string, to: string) => {
    rmSync(to, { recursive: true, force: true })
    const filter = (path: string) => !path.endsWith('.sock')
    cpSync(from, to, { recursive: true, preserveTimestamps, verbatimSymlinks: true, filter })
  }
  await saving(world, dice, async () => {
    await world.kill(node)
    for (const place of places) copy(place, place + suffix)
    await world.start(node)
  })
  await world.kill(node)
  world.wasRolledBack ||= node === 'desk'
  const before = filesIn(world.directory(node))
  for (const place of places) copy(place + suffix, place)
  const after = filesIn(world.directory(node))
  for (const [path, content] of before) if (after.get(path) !== content) world.oracle.deleted(content, node)
  world.note(`${places.join(' and ')} went back to a copy${preserveTimestamps ? '' : ' with new times'}`)
  await world.start(node)
}

/** Whether the host has brought back all that the home cell refers to. If not, the person begins anew, as the status says. */
async function isWhole(world: World): Promise<boolean> {
  const look = async () => (await world.attempt('desk', `folder status ${world.folder}`))?.copies?.holders > 0
  return eventually('the home cell has the folder again', look, 20_000).catch(() => false)
}

export const RESTORES: Record<string, Action> = {
  async 'restore the home cell without content'(world, dice, device) {
    await world.alone('desk', () => fromBackup(world, dice, 'desk', ['--no-content']))
    if (!(await isWhole(world))) await EXCLUSIVE['begin a new folder']!(world, dice, device)
  },
  'restore the home cell without secrets': (world, dice) =>
    world.alone('desk', () => fromBackup(world, dice, 'desk', ['--no-secrets'])),
  'restore the host': (world, dice) =>
    world.alone('friend', () =>
      fromBackup(
        world,
        dice,
        'friend',
        dice.pick([['--no-content'], ['--no-secrets'], ['--no-content', '--no-secrets']])!,
      ),
    ),
  'restore a copy of a device': (world, dice, device) => world.alone(device, () => fromCopy(world, dice, device)),
}
