/** A snapshot stays readable by its time for as long as a disk that has it survives, or has handed over. */
import type { Feature, Node } from '../types.ts'
import { explain, isFull, isRunning, type World } from '../world.ts'

interface Snapshot {
  time: string
  note: string
  peerId: string
  node: Node
  holders: Set<Node>
}

export function createFeature(world: World): Feature {
  const snapshots: Snapshot[] = []
  /** Since the last checks, these cells have lost a node's data without a hand-over. */
  const bereft = new Set()
  const canManage = (node: Node): boolean => isFull(node) && isRunning(node)

  async function findFault(at: Node, { time, note, peerId }: Snapshot): Promise<string | false> {
    const answer = await world.ask(at, `memory ${time} --peer ${peerId}`)
    return answer.json.note !== note && `${at.id} lacks ${note}: ${explain(answer)}`
  }

  return {
    work: { memory: 1 },
    actions: {
      '{node} takes a snapshot': {
        kind: 'memory',
        weight: 3,
        allows: canManage,
        async run(node) {
          const [note, { peerId }] = [world.numbered('moment'), node]
          const { ok, json } = await world.type(node, `memory snapshot --note ${note}`)
          if (ok) snapshots.push({ time: json.time, note, peerId, node, holders: new Set([node]) })
        },
      },
      '{node} seals its memory': { kind: 'memory', allows: canManage, run: (node) => world.type(node, 'memory keep') },
      '{node} must recall every snapshot': {
        kind: 'memory',
        onlyInStories: 'it is a check that excuses no loss',
        async run(node) {
          for (const one of snapshots)
            await world.expectWithin(60, 'memory is hidden or lost', () => findFault(node, one))
        },
      },
    },
    onLoss(node) {
      bereft.add(node.cell)
      for (const { holders } of snapshots) holders.delete(node)
    },
    async check() {
      // Under a wrong clock, a time does not name one entry.
      for (const one of world.clockLeapsMs === 0 ? snapshots : []) {
        const full = world.fullNodes(one.node.cell)
        const isHeld = full.some((node) => one.holders.has(node) && !node.isDamaged)
        const isHandedOver = one.holders.size > 0 && !bereft.has(one.node.cell) && !one.node.cell.isRecovered
        if (!isHeld && !isHandedOver) one.holders.clear()
        else for (const at of full) await world.expectWithin(90, 'memory is hidden or lost', () => findFault(at, one))
      }
      bereft.clear()
    },
  }
}
