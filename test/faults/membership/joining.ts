/** How machines and operators enter the mesh. */
import { NotYet, type Cell, type Machine, type World } from './world.ts'

const INVITATIONS = { voter: [], sleeper: ['--sleeps'], light: ['--role', 'light'] }

function setUp({ name, address }: Machine): string[] {
  return ['--name', name, '--listen', address, '--profile', 'test']
}

export async function foundMesh(world: World): Promise<Cell> {
  const cell = world.newCell('home')
  const founder = await world.newMachine(cell, 'voter')
  await world.insist(founder, ['init', '--cell', cell.name, ...setUp(founder)])
  await world.start(founder)
  ;({ peerId: founder.peerId, meshId: world.meshId } = await world.insist(founder, 'id'))
  founder.state = 'member'
  world.cells.push(cell)
  return cell
}

/** Runs a command that prints a ticket, on whichever of these full nodes has the right. */
export async function ticketFrom(world: World, machines: Machine[], command: string[]): Promise<string | null> {
  const refusals: string[] = []
  for (const machine of machines.filter(({ kind }) => kind !== 'light')) {
    const { code, json, stderr } = await world.run(machine, command)
    if (code === 0) return json.ticket
    refusals.push(stderr)
  }
  // The member that may invite can be one that sleeps, and the refusal says what to do then.
  const grant = /`kairos (member grant \S+ issue)`/.exec(refusals.join(' '))?.[1]
  const isAnyAway = world.machines.some(({ cell, state }) => cell === machines[0]?.cell && state === 'away')
  if (grant !== undefined && isAnyAway) await world.run(machines[0]!, grant)
  throw new NotYet(refusals.join(' '))
}

/** Joins with a ticket, and asks for another one if that fails. The node does not run yet. */
export async function redeem(world: World, machine: Machine, invite: () => Promise<string | null>): Promise<void> {
  let ticket: string | null = null
  machine.peerId = await world.until(`${machine.id} joins`, async () => {
    const { code, json, stderr } = await world.run(machine, [
      'join',
      (ticket ??= await invite()) ?? '',
      ...setUp(machine),
    ])
    if (code === 0) return json.peerId
    // A replacement prints no second ticket once its first one is used.
    ticket = (await invite().catch(() => null)) ?? ticket
    throw new NotYet(stderr)
  })
}

export async function enter(world: World, machine: Machine, where?: 'here'): Promise<void> {
  const invitation = ['invite', ...INVITATIONS[machine.kind]]
  await redeem(world, machine, () => ticketFrom(world, world.members(machine.cell), invitation))
  await world.start(machine, where)
}

/** Adds a machine to its cell, and waits until it can write. */
export async function join(world: World, machine: Machine): Promise<void> {
  await enter(world, machine)
  await world.insist(machine, ['kv', 'put', `joined/${machine.id}`, '1'])
  machine.state = 'member'
}

/** The running nodes that vote on motions. */
export async function validators(world: World, more: Machine[] = []): Promise<Machine[]> {
  const found: Machine[] = []
  for (const machine of [...world.members(), ...more].filter(({ kind }) => kind !== 'light')) {
    const members = (await world.get(machine, 'validators'))?.operators.flatMap((one: any) => one.members) ?? []
    if (members.some(({ isSelf, isValidator }: any) => isSelf && isValidator)) found.push(machine)
  }
  return found
}

/** One validator makes a motion, and the others vote for it. @param more - validators that are no lasting members */
export async function decide(world: World, motion: string[], holds: () => Promise<boolean>, more: Machine[] = []) {
  await world.until(`the validators decide ${motion.join(' ')}`, async () => {
    if (await holds()) return true
    // An operator may make only four motions in 256 epochs, so the newest operator that has made the fewest goes first.
    const [mover, ...others] = (await validators(world, more)).reverse().sort((a, b) => a.cell.motions - b.cell.motions)
    if (mover === undefined) return false
    const { code, json, stderr } = await world.run(mover, ['validator', 'move', ...motion])
    mover.cell.motions++
    if (code !== 0) throw new NotYet(stderr)
    for (const other of others) await world.run(other, ['validator', 'vote', json.id])
    return holds()
  })
}

export async function isOperator(world: World, { name }: Cell): Promise<boolean | undefined> {
  const listed = await world.get(world.voters()[0]!, 'validators')
  return listed?.operators.some(({ cell }: { cell: string }) => cell === name)
}

/** A new operator joins with one node, and writes in its own cell. It does not get the right to invite operators. */
export async function addOperator(world: World, where?: 'here'): Promise<Machine> {
  const cell = world.newCell(world.newName('op'))
  const machine = await world.newMachine(cell, 'voter')
  const invitation = ['invite', '--cell', cell.name, '--rights', 'issue']
  await redeem(world, machine, () => ticketFrom(world, world.members(world.cells[0]), invitation))
  await world.start(machine, where)
  const terms = ['--name', cell.name, '--cell', cell.name, '--weight', '1', '--member', machine.peerId]
  await decide(world, ['operator', ...terms], async () => (await isOperator(world, cell)) === true)
  await world.insist(machine, 'kv put founded 1')
  return machine
}
