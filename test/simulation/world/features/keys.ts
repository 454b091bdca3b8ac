/** Keys are written and deleted. Every member must show what was acknowledged, and be able to write. */
import { setTimeout as delay } from 'node:timers/promises'
import type { Feature, Node, Receipt } from '../types.ts'
import { canWrite, type World } from '../world.ts'

export function createFeature(world: World): Feature {
  /** A key whose deletion was acknowledged has no value. */
  const keys = new Map<string, { value?: string; receipt: Receipt }>()
  const findKey = ({ cell }: Node) => [...keys].find(([, { value, receipt }]) => value && receipt.cell === cell)?.[0]
  const acknowledge = async (node: Node) => Object.assign(await world.acknowledge(node), { isExported: true })

  async function write(node: Node): Promise<boolean> {
    const key = world.numbered('key')
    const { ok } = await world.type(node, `kv set ${key} ${node.id} --timeout 10s`)
    if (ok) keys.set(key, { value: node.id, receipt: await acknowledge(node) })
    return ok
  }

  return {
    actions: {
      '{node} writes a key': { kind: 'keys', weight: 3, allows: canWrite, run: write },
      '{node} writes {3..12} keys in a row': {
        lastsMs: 1000,
        kind: 'keys',
        allows: canWrite,
        async run(node, count) {
          for (let left = count; left > 0 && (await write(node)); left--) await delay(100)
        },
      },
      '{node} deletes a key': {
        kind: 'keys',
        needs: ['{node} writes a key'],
        allows: (node) => canWrite(node) && findKey(node),
        async run(node) {
          const key = findKey(node)!
          keys.delete(key)
          if ((await world.type(node, `kv rm ${key} --timeout 10s`)).ok)
            keys.set(key, { receipt: await acknowledge(node) })
        },
      },
    },
    async check() {
      for (const node of world.members().filter(canWrite)) {
        await world.insist(node, `kv set probe ${node.id}`)
        const found = new Map((await world.insist(node, 'kv ls key-')).rows.map(({ key, value }) => [key, value]))
        for (const [key, { value, receipt }] of keys) {
          if (receipt.cell !== node.cell || !world.ledger.owes(receipt) || found.get(key) === value) continue
          world.reportLost(receipt, `${node.id} ${value ? 'lacks' : 'has the deleted'} ${key}`)
        }
      }
    },
  }
}
