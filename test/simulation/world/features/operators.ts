/** A mesh is founded, and operators come and go by the votes of the others. */
import { setTimeout as delay } from 'node:timers/promises'
import { findValidators, MAX_MEMBERS, NEW_OPERATOR, redeem, setUpFlags, typeOnAny } from '../joining.ts'
import type { Cell, Feature, Node } from '../types.ts'
import { explain, isFull, isRunning, type World } from '../world.ts'

const MAX_OPERATORS = 4
/** A change of the validators takes effect two epochs after its motion. */
const HAND_OVER_MS = 5000

export function createFeature(world: World): Feature {
  /** The first nodes of cells that the validators have not admitted yet. */
  const applicants = new Set<Node>()
  let motions = 0

  async function isOperator({ name }: Cell, at: Node): Promise<boolean | undefined> {
    return (await world.get(at, 'validators'))?.operators.some(({ cell }) => cell === name)
  }

  /** The validators take turns at making a motion, because each may make only a few. The others vote for it. */
  async function decide(motion: string): Promise<void> {
    const validators = await findValidators(world)
    const [mover] = validators.splice(motions++ % validators.length, 1)
    const moved = mover && (await world.type(mover, `validator move ${motion} --timeout 20s`))
    if (!moved?.ok) return
    for (const voter of validators) await world.type(voter, `validator vote ${moved.json.id} --timeout 20s`)
    await delay(HAND_OVER_MS)
  }

  async function admit(node: Node): Promise<boolean> {
    const { cell, peerId } = node
    if (!(await isOperator(cell, node)))
      await decide(`operator --name ${cell.name} --cell ${cell.name} --weight 1 --member ${peerId}`)
    return (await world.within(10, () => world.get(node, 'members'))) !== undefined
  }

  const listAsked = async (node: Node) =>
    (await world.get(node, 'status'))?.waiting?.filter(
      ({ check, waitsFor }) => check === 'motion' && waitsFor === 'you',
    )

  /** Types the vote that the status of this node asks for. */
  async function voteAsAsked(node: Node, ...flags: string[]): Promise<boolean> {
    const action = await world.within(10, async () => (await listAsked(node))?.at(-1)?.actions[0])
    return (
      action && (await world.type(node, [...action.verb.split(' '), ...action.args, ...flags, '--timeout', '20s'])).ok
    )
  }

  /** One running full node of each operator with a vote, apart from this one. */
  async function findOthers(cell: Cell): Promise<Node[]> {
    const others = (await findValidators(world)).filter((one) => one.cell !== cell)
    return [...new Map(others.map((one) => [one.cell, one])).values()]
  }

  /** The inviter types nothing after its ticket, and each other operator types one command. */
  async function invite(id: string, by: Node, flags = ''): Promise<void> {
    const node = world.addNode(id, world.addCell(`${id}-cell`), 'voter')
    applicants.add(node)
    const isAdmitted = await world.occupy([node], async () => {
      const invited = await world.type(by, `invite --operator ${node.cell.name}${flags}`)
      if (!(await redeem(world, node, invited)) || !(await world.start(node))) return false
      for (const other of await findOthers(by.cell)) await voteAsAsked(other)
      return (await world.within(30, () => world.get(node, 'members'))) !== undefined
    })
    applicants.delete(node)
    if (!isAdmitted && world.stepsBegun === 1) world.report('an operator cannot join a healthy mesh', id)
    if (!isAdmitted) await giveUp(node.cell)
  }

  /** A motion that has ended asks nobody for a vote. */
  async function endMotion(mover: Node, end: (id: string) => Promise<unknown>): Promise<void> {
    const moved = await world.type(mover, 'validator move policy maxValidators=7 --timeout 20s')
    if (moved.json.state !== 'open' || !(await end(moved.json.id)) || world.stepsBegun > 1) return
    const isListed = async (node: Node) =>
      (await world.get(node, 'motions'))?.motions.some(({ id }) => id === moved.json.id)
    for (const node of world.fullNodes())
      if (!(await world.within(10, async () => !(await isListed(node)))))
        world.report('a motion that has ended stays open', node.id)
  }

  const mayInvite = (_, by: Node): boolean =>
    by.cell === world.cells[0] &&
    isFull(by) &&
    isRunning(by) &&
    applicants.size === 0 &&
    world.liveCells().length < MAX_OPERATORS &&
    world.members().length < MAX_MEMBERS

  async function giveUp(cell: Cell): Promise<void> {
    cell.isGone = true
    await Promise.all(world.members(cell).map((node) => world.lose(node)))
  }

  /** Only the other operators type anything after the one command. They learn of the motion from `status`. */
  async function leave(node: Node): Promise<void> {
    const isHealthy = world.stepsBegun === 1
    const leaving = world.type(node, 'leave --operator --yes --timeout 90s')
    const asked = new Set<Cell>()
    for (const voter of (await findValidators(world)).filter(({ cell }) => cell !== node.cell)) {
      if (!asked.has(voter.cell) && (await voteAsAsked(voter))) asked.add(voter.cell)
    }
    const answer = await leaving
    if (!answer.ok && isHealthy && world.stepsBegun === 1)
      world.report('an operator cannot leave a healthy mesh', explain(answer))
    await checkSeatIsLost(node.cell)
    await giveUp(node.cell)
  }

  const findSeat = async (node: Node) =>
    (await world.get(node, 'doctor'))?.findings.find(({ check }) => check === 'chain seat')

  async function checkSeatIsLost(cell: Cell): Promise<void> {
    for (const node of world.fullNodes(cell).filter((one) => !one.isBusy)) {
      const isHidden = async () => (await findSeat(node))?.ok !== false && (await isOperator(cell, node)) === false
      if (!(await world.within(20, async () => !(await isHidden()))))
        world.report('doctor overlooks a lost seat', node.id)
    }
  }

  async function checkNobodyWaits(node: Node): Promise<void> {
    const { operators } = (await world.get(node, 'validators')) ?? {}
    const left = world.cells.filter(({ name, isGone }) => isGone && operators?.every(({ cell }) => cell !== name))
    if (left.length === 0) return
    const names = [
      ...left.map(({ name }) => name),
      ...world.nodes.flatMap((one) => (left.includes(one.cell) ? one.names : [])),
    ]
    const isInVain = (action) => action.verb === 'run' && action.names?.some((name) => names.includes(name))
    await world.expectWithin(20, 'advice asks to start a node whose operator has left', async () => {
      const found = (await world.get(node, 'doctor'))?.findings.find(({ actions }) => actions?.some(isInVain))
      return found !== undefined && `${node.id}: ${found.message}; ${found.remedy}`
    })
  }

  const isDispensable = ({ cell }: Node): boolean => cell !== world.cells[0] && applicants.size === 0

  return {
    work: { operators: 1 },
    actions: {
      '{new} founds a mesh': {
        kind: 'operators',
        allows: () => world.nodes.length === 0,
        async run(id) {
          const node = world.addNode(id, world.addCell('home'), 'voter')
          const { json } = await world.type(node, `init --cell home ${setUpFlags(node)}`)
          Object.assign(node, { peerId: json.peerId, state: 'member' })
          world.meshId = json.meshId
          await world.start(node)
          await world.within(10, () => world.get(node, 'members'))
        },
      },
      '{new} joins {node} as a new operator': {
        lastsMs: 3000,
        kind: 'operators',
        weight: 2,
        allows: mayInvite,
        async run(id, by) {
          const node = world.addNode(id, world.addCell(`${id}-cell`), 'voter')
          applicants.add(node)
          const command = `invite --cell ${node.cell.name} --rights issue`
          const isAdmitted = await world.occupy([node], async () => {
            const invited = await typeOnAny(world, [by, ...world.fullNodes(by.cell)], command)
            return (await redeem(world, node, invited)) && (await world.start(node)) && admit(node)
          })
          applicants.delete(node)
          if (!isAdmitted && world.stepsBegun === 1) world.report('an operator cannot join a healthy mesh', id)
          if (!isAdmitted) await giveUp(node.cell)
        },
      },
      '{new} is invited by {node} as an operator': {
        lastsMs: 3000,
        kind: 'operators',
        allows: mayInvite,
        run: (id, by) => invite(id, by),
      },
      // The other actions take every operator for one with a vote, so only stories have this one.
      '{new} is invited by {node} as an operator without a vote': {
        lastsMs: 3000,
        kind: 'operators',
        weight: 0,
        allows: mayInvite,
        run: (id, by) => invite(id, by, ' --weight 0'),
      },
      '{node} withdraws a motion': {
        kind: 'operators',
        needs: [NEW_OPERATOR],
        weight: 0.5,
        allows: (node) => node.kind === 'voter' && isRunning(node),
        run: (node) =>
          endMotion(node, async (id) => (await world.type(node, `validator withdraw ${id} --timeout 20s`)).ok),
      },
      'a motion of {node} is defeated': {
        kind: 'operators',
        needs: [NEW_OPERATOR],
        weight: 0.5,
        allows: (node) => node.kind === 'voter' && isRunning(node),
        run: (node) =>
          endMotion(node, async () => {
            const against = (await findOthers(node.cell)).slice(0, Math.ceil(world.liveCells().length / 3))
            for (const other of against) if (!(await voteAsAsked(other, '--no'))) return false
            return true
          }),
      },
      'the operator of {node} is voted out': {
        lastsMs: 3000,
        kind: 'operators',
        needs: [NEW_OPERATOR],
        allows: isDispensable,
        async run({ cell }) {
          await decide(`remove-operator ${cell.name}`)
          await checkSeatIsLost(cell)
          await giveUp(cell)
        },
      },
      'the operator of {node} leaves': {
        lastsMs: 3000,
        kind: 'operators',
        needs: [NEW_OPERATOR],
        allows: (node) => isDispensable(node) && node.kind === 'voter' && isRunning(node),
        run: leave,
      },
      'the operator of {node} is gone for good': {
        kind: 'loss',
        needs: [NEW_OPERATOR],
        weight: 0.5,
        allows: isDispensable,
        run: ({ cell }) => giveUp(cell),
      },
    },
    remedies: {
      'validator move operator': {
        // A seat may be lost only with every copy of the epoch that gave it.
        applies: ({ complaint: { node } }) =>
          world.fullNodes(node.cell).every(({ isDamaged }) => isDamaged) &&
          world.fullNodes().every(({ isDamaged, cell }) => isDamaged || cell.isRecovered),
        follow: async ({ complaint: { node } }) => void (isFull(node) && (await admit(node))),
      },
    },
    async check() {
      if (world.cells.some(({ isGone }) => isGone)) for (const node of world.members()) await checkNobodyWaits(node)
      for (const node of world.fullNodes())
        await world.expectWithin(60, 'an operator has lost its seat', async () => {
          return !(await isOperator(node.cell, node)) && `${node.id} does not list ${node.cell.name}`
        })
    },
  }
}
