/** A machine boots, and the drive that holds a part of its node's directory is mounted only after the node's start. */
import { existsSync, mkdirSync, renameSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { listFiles } from '../files.ts'
import type { Feature, Node } from '../types.ts'
import { isRunning, type World } from '../world.ts'

const PARTS = '{blocks|blocks|blocks/index|blocks/packs|cell|cell/log|db|mesh|mesh/wal|memory}'

export function createFeature(world: World): Feature {
  /** Another step may start the node while the power returns. */
  async function halt(node: Node): Promise<void> {
    await node.machine.cutPower()
    while (node.process !== undefined) await world.stop(node, 'SIGKILL')
  }

  async function bootEarly(node: Node, part: string, way: string): Promise<void> {
    const [place, drive] = [join(node.path, part), join(node.machine.home, 'late-drive')]
    // A real drive was there at an earlier start, but these two directories may have appeared since.
    if (/packs|wal/.test(part)) await world.stop(node)
    if (!(await world.start(node))) return
    await halt(node)
    if (!existsSync(place)) return void (await world.start(node))
    renameSync(place, drive)
    if (way === 'mounted') mkdirSync(place, { mode: 0o700 })
    else symlinkSync(`${drive}-elsewhere`, place)
    const input = world.numbered('early').padEnd(100_000, '.')
    const hasPinned =
      (await world.start(node)) && (await world.type(node, 'add - --pin --wait --timeout 20s', { input })).ok
    while (node.process !== undefined) await world.stop(node)
    const hidden = listFiles(place)
    rmSync(place, { recursive: true, force: true })
    renameSync(drive, place)
    if (hidden.length > 0)
      world.report(
        'a late drive hides what the node has stored',
        `${node.id} wrote ${hidden.length} files beneath the drive at ${part}${hasPinned ? ', and acknowledged a pin' : ''}`,
      )
    await world.start(node)
  }

  return {
    faults: { mounts: 1 },
    actions: {
      [`{node} boots before the drive that is {mounted|mounted|linked} at ${PARTS}`]: {
        kind: 'mounts',
        allows: (node, _, part) =>
          !node.isBusy && isRunning(node) && !node.machine.disk.faultyPaths && existsSync(join(node.path, part)),
        run: (node, way, part) => world.occupy([node], () => bootEarly(node, part, way)),
      },
    },
  }
}
