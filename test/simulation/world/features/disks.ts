/** Disks fill up, turn read-only and fail to read, and the files of stores are damaged. */
import { existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { DAMAGES, damageFile, listFiles } from '../files.ts'
import { hasHeir } from '../joining.ts'
import type { Feature, Node } from '../types.ts'
import { isFull, type World } from '../world.ts'

const PARTS = { disk: /./, 'block files': /\/node\/blocks\/(?!index|recorded)/ }
const STORES = '{cell/log|cell/state|cell/blocks|mesh/chain|mesh/wal|blocks/index|db|memory}'

export function createFeature(world: World): Feature {
  const mend = ({ machine }: Node) =>
    Object.assign(machine.disk, { isFull: false, isReadOnly: false, faultyPaths: undefined, unreadable: undefined })
  const findData = (node: Node, store: string) =>
    listFiles(join(node.path, store)).find(({ path }) => /\.(log|ldb)$/.test(path))

  return {
    faults: { disk: 4, damage: 2 },
    actions: {
      '{node} finds its {disk|block files} {full|read-only|unreadable}': {
        kind: 'disk',
        run({ machine: { disk } }, part, fault) {
          if (fault === 'unreadable') disk.unreadable = PARTS[part]
          else Object.assign(disk, { faultyPaths: PARTS[part], [fault === 'full' ? 'isFull' : 'isReadOnly']: true })
        },
      },
      // No story adds enough small blocks for a store to begin its packs by itself.
      '{node} restarts with packs for its small blocks': {
        kind: 'disk',
        allows: (node) =>
          !node.isBusy && findData(node, 'blocks/index') && !existsSync(join(node.path, 'blocks/packs')),
        async run(node) {
          mkdirSync(join(node.path, 'blocks/packs'), { mode: 0o700 })
          await world.stop(node)
          await world.start(node)
        },
      },
      'the disk of {node} works again': {
        kind: 'disk',
        needs: ['{node} finds its disk {full|read-only|unreadable}'],
        allows: ({ machine: { disk } }) => disk.faultyPaths ?? disk.unreadable,
        run(node) {
          mend(node)
          return world.start(node)
        },
      },
      [`{node} crashes, and a file of ${STORES} is ${DAMAGES}`]: {
        kind: 'damage',
        allows: (node, store) =>
          !node.isBusy &&
          findData(node, store) &&
          (!isFull(node) || !/^(cell|mesh)/.test(store) || hasHeir(world, node) || node.cell.backups.length > 0),
        async run(node, store, damage) {
          node.isDamaged = true
          await node.machine.cutPower()
          const file = findData(node, store)
          if (file !== undefined) damageFile(file.path, damage)
          if (store.startsWith('cell')) {
            node.cell.hadAccident = true
            world.ledger.forgetHolder(node)
          }
          world.noteLoss(node)
          await world.start(node)
        },
      },
    },
    endFaults: () => world.nodes.forEach(mend),
  }
}
