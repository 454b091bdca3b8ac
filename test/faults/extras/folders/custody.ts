/** The actions that threaten the last copy of a file: disks that rot, and programs that keep a file open. */
import assert from 'node:assert/strict'
import { closeSync, fstatSync, openSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { largeBlocksOf, rot, type StoredBlock } from '../../../helpers/content/rot.ts'
import type { Action } from './actions.ts'
import { pathsIn } from './oracle.ts'
import { LARGE_BYTES } from './person.ts'
import { DEVICES, type World } from './world.ts'

const settle = (world: World, device: string, flags = '--wait') =>
  world.attempt(device, `folder status ${world.folder} ${flags}`)

/** A store may be removed or collected at any time. */
function blocksAt(world: World, node: string): StoredBlock[] {
  try {
    return largeBlocksOf(world.path(node))
  } catch {
    return []
  }
}

/** Damages the blocks with these names on a node. */
function rotAt(world: World, node: string, names: string[]): void {
  for (const block of blocksAt(world, node).filter(({ name }) => names.includes(name))) {
    try {
      rot(block)
      world.note(`${block.name} rots on ${node}`)
    } catch {
      // It has just been collected.
    }
  }
}

/** @returns the path that an open file has in the folder now. The node must stand still. */
function pathOf(world: World, device: string, descriptor: number): string | undefined {
  const [directory, { ino }] = [world.directory(device), fstatSync(descriptor)]
  return pathsIn(directory).find((path) => statSync(join(directory, path)).ino === ino)
}

export const CUSTODY: Record<string, Action> = {
  /** Every device then gives up its own copy, as far as the trash lets it. */
  async 'damage blocks'(world, dice, device) {
    world.hasLostBlocks = world.oracle.hasDamage = world.oracle.mayRepeatThePast = true
    const before = new Set(blocksAt(world, 'desk').map(({ name }) => name))
    world.edit(device, dice, (person) => person.write(`${world.newName('heirloom')}/film`, 8 * LARGE_BYTES))
    for (const node of [device, ...DEVICES]) await settle(world, node)
    const blocks = blocksAt(world, 'desk')
    const chosen = [dice.pick(blocks.filter(({ name }) => !before.has(name))), dice.pick(blocks)]
    const names = chosen.map((block) => block?.name ?? '')
    for (const node of dice.chance(0.7) ? DEVICES : ['desk']) rotAt(world, node, names)
    if (dice.chance(0.7)) {
      const small = world.newName('small')
      for (const node of DEVICES) {
        world.edit(node, dice, (person) => person.write(`${small}/${node}`))
        await world.attempt(node, ['folder', 'only', world.folder, small])
        await settle(world, node)
        await world.attempt(node, `folder trash empty ${world.folder} --stored --yes`)
      }
    }
    if (dice.chance(0.5)) await settle(world, dice.pick(DEVICES)!, '--verify')
    // The checks at the end of the round read the host's copy and the history too.
    for (const node of DEVICES) await world.insist(node, 'repo verify', /damaged|missing/)
  },
  async 'keep a file open'(world, dice, device) {
    const name = world.newName('ledger')
    let descriptor: number | undefined
    world.edit(device, dice, (person) => {
      person.write(name)
      descriptor = openSync(join(world.directory(device), name), 'r+')
    })
    if (descriptor === undefined) return
    const open = descriptor
    try {
      for (const node of [device, ...DEVICES]) await settle(world, node)
      for (let writes = 0; writes < 4; writes++) {
        const other = dice.pick(DEVICES.filter((node) => node !== device))!
        world.edit(other, dice, (person) => (dice.chance(0.7) ? person.write(name) : person.deleteIfThere(name)))
        await (dice.chance(0.5) ? settle(world, other).then(() => settle(world, device)) : delay(dice.between(0, 800)))
        world.edit(device, dice, (person) => {
          const path = pathOf(world, device, open)
          // The person may have deleted or replaced it.
          assert.ok(path !== undefined || fstatSync(open).nlink === 0, `sync took the open file ${name} on ${device}`)
          if (path !== undefined && dice.chance(0.7)) person.writeThrough(open, path)
        })
      }
    } finally {
      closeSync(open)
      world.note(`${device} closes ${name}`)
    }
  },
}
