/** Clocks leap ahead and back, and the epochs must say which. When the faults end, the operators set them right. */
import type { Feature, Node } from '../types.ts'
import { isFull, isRunning, type World } from '../world.ts'

const UNITS_MS = { seconds: 1000, minutes: 60_000, days: 86_400_000 }
/** Other faults can cut a good clock off, or hide the epochs. */
const CALM_KINDS = new Set(['clock', 'absence', 'members', 'operators', 'epochs'])
/** Mesh time that a wrong clock has moved by less than a second returns by 5 ms in a round. */
const RETURN_S = 1500

/** The rows of an epoch, with what the world knows about their machines. */
interface Voter {
  node: Node
  state: string
  /** Its share of the voting power. */
  share: number
}

/** @returns undefined if the node says that nothing is signed */
async function readVoters(world: World, at: Node): Promise<Voter[] | undefined> {
  if (!(await world.get(at, 'coherence/overview?source=clocks'))?.signed) return undefined
  const members = (await world.get(at, 'validators'))?.operators.flatMap((operator) => operator.members) ?? []
  const total = members.reduce((sum, { power }) => sum + power, 0)
  return (await world.get(at, 'epochs/show'))?.clockRows?.flatMap(({ peerId, state }) => {
    const node = world.members().find((one) => one.peerId === peerId)
    const share = (members.find((one) => one.peerId === peerId)?.power ?? 0) / total
    return node === undefined ? [] : { node, state, share }
  })
}

/** Returns the error of the clocks that must be in step. One wrong clock must not drag the others along, unless it steers mesh time. */
function findRightError(world: World, voters: Voter[]): number | undefined {
  const machines = world.members().filter((node) => isRunning(node) && (isFull(node) || node.kind === 'light'))
  const groups = [...Map.groupBy(machines, ({ machine }) => machine.clockErrorMs).values()]
  const [most = [], ...rest] = groups.sort((a, b) => b.length - a.length)
  const [wrong, ...more] = rest.flat()
  const share = voters.find(({ node }) => node === wrong)?.share ?? 0
  const operators = new Set(voters.map(({ node }) => node.cell)).size
  const isOutvoted = share === 0 || (share < 0.3 && (operators === 1 || operators >= 4))
  return most.length >= 2 && more.length === 0 && isOutvoted ? most[0].machine.clockErrorMs : undefined
}

/** A liar decides its own row, and no other unless it holds a third of the power. */
function findUntruth(world: World, voters: Voter[], liar: Node | undefined): string | undefined {
  if (voters.some(({ node, share }) => node === liar && share > 0.3)) return undefined
  const honest = voters.filter(({ node }) => node !== liar)
  const rightError = findRightError(world, voters)
  const first = honest.find(({ state }) => state === 'in-step')?.node
  for (const { node, state } of honest) {
    const errorMs = node.machine.clockErrorMs
    if (node.process === undefined ? state !== 'silent' : errorMs === rightError && state !== 'in-step')
      return `${node.id} is signed as ${state}`
    if (state === 'in-step' && Math.abs(errorMs - first!.machine.clockErrorMs) > 1500)
      return `${node.id} and ${first!.id} are both signed as in step`
  }
}

export function createFeature(world: World): Feature {
  let liar: Node | undefined
  Object.assign(globalThis, { liesAboutClocks: (home: string) => liar?.machine.home === home })

  async function expectTruth(): Promise<void> {
    if (!world.happened.has('clock') || !world.happened.isSubsetOf(CALM_KINDS)) return
    await world.expectWithin(RETURN_S, 'the signed clocks differ from the machines', async () => {
      // A node with a wrong date may refuse the newest epochs.
      const at = world.fullNodes().find((node) => isRunning(node) && node !== liar && node.machine.clockErrorMs === 0)
      const voters = at && (await readVoters(world, at))
      return voters && findUntruth(world, voters, liar)
    })
  }

  return {
    faults: { clock: 2 },
    actions: {
      'the clock of {node} leaps {2..400} {seconds|minutes|days} {ahead|back}': {
        kind: 'clock',
        run({ machine }, count, unit, direction) {
          machine.clockErrorMs += count * UNITS_MS[unit] * (direction === 'ahead' ? 1 : -1)
          world.clockLeapsMs += count * UNITS_MS[unit]
        },
      },
      'the clock of {node} is set right': {
        kind: 'clock',
        needs: ['the clock of {node} leaps {2..400} {minutes|days} {ahead|back}'],
        allows: ({ machine }) => machine.clockErrorMs !== 0,
        run: ({ machine }) => (machine.clockErrorMs = 0),
      },
      '{node} lies about all clocks': {
        kind: 'clock',
        weight: 0.5,
        allows: (node) => liar === undefined && isRunning(node) && isFull(node),
        run: (node) => (liar = node),
      },
      'the epochs must sign the clocks at {node}': {
        kind: 'clock',
        onlyInStories: 'it is a check that excuses no fault',
        run: (at) =>
          world.expectWithin(180, 'no epoch signs the clocks as they are', async () => {
            const voters = await readVoters(world, at)
            return voters === undefined ? 'nothing is signed' : findUntruth(world, voters, liar)
          }),
      },
    },
    checkDuringFaults: expectTruth,
    check: expectTruth,
    endFaults() {
      liar = undefined
      for (const { machine } of world.nodes) machine.clockErrorMs = 0
    },
  }
}
