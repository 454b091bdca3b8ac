/** Processes die and freeze, machines are off or lose their power, and links fail. */
import { setTimeout as delay } from 'node:timers/promises'
import { NEW_VOTER } from '../joining.ts'
import type { Feature, Node } from '../types.ts'
import { isRunning, type World } from '../world.ts'

/** A node that makes too few calls within this time is killed where it stands. */
const LONGEST_FUSE_MS = 20_000
const SLICE_MS = 400

export function createFeature(world: World): Feature {
  const { network } = world.system
  const slow = new Set<Node>()
  const areTwo = (one: Node, other: Node): boolean => one !== other

  async function restart(node: Node): Promise<void> {
    await delay(1000)
    if (node.state === 'member') await world.start(node)
  }

  async function killAtCall(node: Node, call: number, cutsPower: boolean): Promise<void> {
    const process = node.process!
    process.killAtCall(call, { cutsPower })
    if (!(await Promise.race([process.end, delay(LONGEST_FUSE_MS)])))
      await (cutsPower ? node.machine.cutPower() : world.stop(node, 'SIGKILL'))
    await restart(node)
  }

  async function crawl(node: Node, share: number): Promise<void> {
    slow.add(node)
    while (slow.has(node) && node.state !== 'lost') {
      node.machine.pause()
      await delay(SLICE_MS * (1 - share / 100))
      if (!node.isPaused) node.machine.resume()
      await delay((SLICE_MS * share) / 100)
    }
  }

  function separate(side: Node[]): void {
    for (const { machine } of world.nodes.filter((one) => !side.includes(one)))
      for (const node of side) {
        network.cut(node.machine, machine)
        network.cut(machine, node.machine)
      }
  }

  return {
    faults: { kill: 2, power: 3, absence: 3, pause: 1, slow: 1, network: 3 },
    actions: {
      '{node} is killed at call {1..500}': {
        kind: 'kill',
        allows: isRunning,
        run: (node, call) => killAtCall(node, call, false),
      },
      '{node} loses power at call {1..500}': {
        kind: 'power',
        weight: 2,
        allows: isRunning,
        run: (node, call) => killAtCall(node, call, true),
      },
      'the cell of {node} loses power': {
        kind: 'power',
        run: ({ cell }) =>
          Promise.all(world.members(cell).map((node) => node.machine.cutPower().then(() => restart(node)))),
      },
      '{node} is switched off': {
        kind: 'absence',
        allows: (node) => !node.isOff,
        run: (node) => world.stop(Object.assign(node, { isOff: true })),
      },
      '{node} is switched on': {
        kind: 'absence',
        needs: ['{node} is switched off'],
        allows: (node) => node.process === undefined,
        run: (node) => world.start(Object.assign(node, { isOff: false })),
      },
      '{1..120} s pass': { kind: 'absence', weight: 0.2, run: (seconds) => delay(1000 * seconds) },
      '{node} freezes for {1..90} s': {
        kind: 'pause',
        allows: isRunning,
        async run(node, seconds) {
          node.isPaused = true
          node.machine.pause()
          await delay(1000 * seconds)
          node.machine.resume()
          node.isPaused = false
        },
      },
      // A slow machine stays slow while its operator follows the advice.
      '{node} works only {10..50} % of the time': {
        kind: 'slow',
        allows: (node) => !slow.has(node),
        run: (node, share) => void crawl(node, share),
      },
      '{node} is cut off': { kind: 'network', run: (node) => separate([node]) },
      '{node} and {node} are cut off together': {
        kind: 'network',
        needs: [NEW_VOTER],
        allows: areTwo,
        run: (...side) => separate(side),
      },
      'nothing gets from {node} to {node}': {
        kind: 'network',
        needs: [NEW_VOTER],
        allows: areTwo,
        run: (from, to) => network.cut(from.machine, to.machine),
      },
      'the link from {node} to {node} takes {50..3000} ms and carries {20..1000} kB a second': {
        kind: 'network',
        needs: [NEW_VOTER],
        allows: areTwo,
        run: (from, to, delayMs, rate) =>
          network.slow(from.machine, to.machine, { delayMs, bytesPerSecond: 1000 * rate }),
      },
      'the network is mended': {
        kind: 'network',
        needs: ['{node} is cut off'],
        weight: 0.5,
        allows: () => world.happened.has('network'),
        run: () => network.heal(),
      },
    },
    endFaults() {
      network.heal()
      for (const node of world.nodes) node.isOff = false
    },
    check: async () => slow.clear(),
  }
}
