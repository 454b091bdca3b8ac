/** What happens to the members. Each action chooses its machines at once, so that two actions do not contradict each other. */
import { rm } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import type { Dice } from '../../simulation/dice.ts'
import { followAdviceOn } from './advice.ts'
import { join, redeem, ticketFrom } from './joining.ts'
import { NotYet, type Cell, type Kind, type Machine, type World } from './world.ts'

const MAX_FULL_NODES = 3

interface Turn {
  world: World
  dice: Dice
  cell: Cell
  /** The machines that the other action of this step changes or relies on. */
  taken: Set<Machine>
  /** The kind of machine to take, where the dice must not choose. */
  kind?: Kind
}

/** @returns the work, or undefined if the cell does not allow this action now */
type Action = (turn: Turn) => (() => Promise<unknown>) | undefined

function all({ world, cell }: Turn): Machine[] {
  return world.machines.filter((one) => one.cell === cell && (one.state === 'member' || one.state === 'away'))
}

function take(turn: Turn, ...kinds: Kind[]): Machine | undefined {
  const free = turn.world.members(turn.cell).filter((one) => kinds.includes(one.kind) && !turn.taken.has(one))
  const machine = free.find(({ kind }) => kind === turn.kind) ?? turn.dice.pick(free)
  if (machine !== undefined) turn.taken.add(machine)
  return machine
}

/** An accident needs the cell to itself, because the other action could not know what survives. */
function takeCell(turn: Turn): boolean {
  if (all(turn).some((one) => turn.taken.has(one))) return false
  for (const machine of all(turn)) turn.taken.add(machine)
  return true
}

function withKill<T>({ world, dice, cell }: Turn, also: Machine[], meanMs: number, work: () => Promise<T>): Promise<T> {
  return world.withKill(dice, [...world.voters(cell), ...also], meanMs, work)
}

async function added({ world, cell }: Turn, kind: Kind): Promise<Machine> {
  const machine = await world.newMachine(cell, kind)
  await join(world, machine)
  return machine
}

/** Takes a member, and a voter that stays in its place. The work begins by adding that voter if there is none. */
function giveUp(kinds: Kind[], work: (turn: Turn, machine: Machine, heir: Machine) => Promise<unknown>): Action {
  return (turn) => {
    const machine = take(turn, ...kinds)
    const heir = machine && take(turn, 'voter')
    return machine && (async () => work(turn, machine, heir ?? (await added(turn, 'voter'))))
  }
}

/** The survivor reads all that was acknowledged, so only later writes may be lost. */
async function beforeAccident({ world, cell }: Turn, survivors: Machine[]): Promise<void> {
  cell.isAtRisk = cell.mayLackRights = true
  for (const survivor of survivors) await world.insist(survivor, 'members')
  for (const cid of cell.files.keys()) await world.insist(survivors[0]!, ['cat', cid])
}

/** @param isDead - whether the old machine is lost before the replacement begins */
async function replace(turn: Turn, old: Machine, isDead: boolean): Promise<Machine> {
  const { world, cell } = turn
  const successor = await world.newMachine(cell, old.kind)
  const command = ['member', 'replace', old.peerId, ...(isDead ? ['--yes'] : [])]
  await withKill(turn, [successor, successor], 4000, async () => {
    await redeem(world, successor, () => ticketFrom(world, world.members(cell), command))
    if (!isDead) await world.insist(old, [...command, '--agree'])
    await world.start(successor)
    // The old node fails its own `doctor` as soon as it is removed.
    if (!isDead) old.state = 'new'
    Object.assign(successor, { state: 'member', label: old.label })
    await world.until(`${successor.id} has replaced ${old.id}`, async () => {
      const [listed, going] = [await world.get(successor, 'members'), await world.get(successor, 'replacements')]
      const open = going?.replacements.find(({ peerId }: Machine) => peerId === old.peerId)
      if (listed?.members.every(({ peerId }: Machine) => peerId !== old.peerId) && going && !open) return true
      throw new NotYet(open?.waiting)
    })
  })
  await world.destroy(old)
  return successor
}

/** Somebody switches a machine on that has left, and tries to get it going. @returns whether it began a generation */
async function revive(world: World, machine: Machine): Promise<boolean> {
  await world.stop(machine)
  await world.start(machine)
  await followAdviceOn(world, machine)
  await world.stop(machine)
  if ((await world.run(machine, 'cell recover --yes')).code !== 0) return false
  for (let looks = 0; looks < 3; looks++) {
    await world.start(machine)
    await delay(5000)
    await followAdviceOn(world, machine)
  }
  return true
}

async function leave(turn: Turn, machine: Machine): Promise<void> {
  const { world, dice } = turn
  machine.state = 'new'
  await withKill(turn, [machine], 1500, () =>
    world.until(`${machine.id} leaves`, async () => {
      const { code, stderr } = await world.run(machine, 'leave --yes')
      if (code === 0) return true
      const refusal = /E_NODE_(NOT_RUNNING|UNREACHABLE)/.test(stderr) && (await world.run(machine, 'doctor')).stdout
      if (/E_MEMBER_LEFT|has left the cell/.test(refusal || stderr)) return true
      await world.start(machine)
      throw new NotYet(stderr)
    }),
  )
  const hasRecovered = await world.outage(() => revive(world, machine))
  if (hasRecovered || dice.chance(0.5)) return world.destroy(machine)
  machine.label = undefined
  await join(world, machine)
}

/** The first try to recover is killed. After that, the operator only follows `doctor`. */
async function lose(turn: Turn, lost: Machine[], survivors: Machine[]): Promise<void> {
  const { world, dice } = turn
  await beforeAccident(turn, survivors)
  await world.outage(async () => {
    await Promise.all(lost.map((machine) => world.destroy(machine)))
    const command = ['recover', '--lost', ...lost.map(({ name }) => name), '--yes']
    await world.runKilled(survivors[0]!, command, dice.between(2000, 9000))
    await world.start(survivors[0]!)
  })
  // A member that sleeps becomes a voter when it continues the cell.
  await world.until(`${turn.cell.name} has removed its lost members`, async () => {
    const members = (await world.get(survivors[0]!, 'members'))?.members
    if (!members?.every((one: Machine) => !lost.some(({ peerId }) => peerId === one.peerId))) return false
    const leader = survivors.find(({ peerId }) => members.some((one: any) => one.peerId === peerId && one.isLeader))
    if (leader !== undefined) leader.kind = 'voter'
    return leader !== undefined
  })
}

/** The voters are lost or stopped, and one of them is restored. A member may have joined after the backup. */
async function restore(turn: Turn, machine: Machine): Promise<void> {
  const { world, dice, cell } = turn
  const file = world.stage.path(world.newName('backup'))
  cell.isAtRisk = cell.mayLackRights = true
  await world.insist(machine, ['backup', '--secrets', '--content', '-o', file])
  if (all(turn).length <= MAX_FULL_NODES && dice.chance(0.6)) await added(turn, dice.pick(['voter', 'sleeper'])!)
  await world.outage(async () => {
    const others = world.members(cell).filter((one) => one !== machine && one.kind !== 'light')
    for (const other of others) other.state = 'away'
    await Promise.all([machine, ...others].map((one) => world.stop(one, 'SIGKILL')))
    for (const other of others) if (other.kind === 'voter' && dice.chance(0.5)) await world.destroy(other)
    await rm(world.stage.path(machine.id), { recursive: true })
    const command = dice.pick([
      ['restore', file, '--yes'],
      ['recover', '--backup', file, '--yes'],
    ])!
    if ((await world.runKilled(machine, command, dice.between(300, 2500))).code !== 0)
      await world.insist(machine, ['restore', file, '--yes'])
    await world.start(machine)
  })
}

export const ACTIONS: Record<string, Action> = {
  join: (turn) => {
    const has = (...kinds: Kind[]) => all(turn).filter(({ kind }) => kinds.includes(kind)).length
    const kind = turn.dice.pick<Kind>(['voter', 'voter', 'sleeper', 'light'])!
    if (kind === 'light' ? has('light') > 0 : has('voter', 'sleeper') >= MAX_FULL_NODES) return undefined
    return take(turn, 'voter') && (() => withKill(turn, [], 800, () => added(turn, kind)))
  },
  replace: (turn) => {
    const old = take(turn, 'voter', 'sleeper')
    const isTwice = turn.dice.chance(0.25)
    return old && (() => replace(turn, old, false).then((next) => isTwice && replace(turn, next, false)))
  },
  'replace a dead member': (turn) => {
    const { world, dice, cell } = turn
    const old = dice.pick(
      all(turn).filter(({ kind }) => kind === (world.voters(cell).length > 2 ? 'voter' : 'sleeper')),
    )
    if (old === undefined || !takeCell(turn)) return undefined
    return async () => {
      const survivor = world.voters(cell).find((one) => one !== old)!
      for (const cid of cell.files.keys()) await world.insist(survivor, ['cat', cid])
      await world.insist(cell, ['member', 'grant', survivor.name, 'issue'])
      // The operator has decided on a replacement, and would not follow advice to remove the member.
      old.state = 'new'
      await world.stop(old, 'SIGKILL')
      await replace(turn, old, true)
      await world.destroy(old)
    }
  },
  remove: giveUp(['voter', 'sleeper', 'light'], async (turn, machine, heir) => {
    const { world, cell } = turn
    for (const cid of cell.files.keys()) await world.insist(heir, ['cat', cid])
    cell.mayLackRights = true
    machine.state = 'new'
    await withKill(turn, [machine], 1000, () => world.insist(heir, ['member', 'rm', machine.peerId]))
    await world.destroy(machine)
  }),
  leave: giveUp(['voter', 'sleeper'], leave),
  'remove a node of another operator': (turn) => {
    const { world, dice, cell } = turn
    const [stranger, at] = [dice.pick(world.voters().filter((one) => one.cell !== cell))!, take(turn, 'voter')]
    return at && (() => withKill(turn, [], 500, () => world.run(at, ['member', 'rm', stranger.peerId])))
  },
  rename: (turn) => {
    const machine = take(turn, 'voter', 'sleeper', 'light')
    if (machine === undefined) return undefined
    return async () => {
      const name = turn.world.newName('renamed')
      await withKill(turn, [machine], 50, () =>
        turn.world.insist(turn.cell, ['member', 'rename', machine.peerId, name]),
      )
      machine.name = name
    }
  },
  'put to sleep': giveUp(['voter'], async (turn, machine, heir) => {
    await withKill(turn, [machine], 1000, () => turn.world.insist(heir, ['member', 'sleeps', machine.name]))
    machine.kind = 'sleeper'
  }),
  'keep always on': (turn) => {
    const machine = take(turn, 'sleeper')
    if (machine === undefined) return undefined
    return async () => {
      await withKill(turn, [machine], 100, () => turn.world.insist(turn.cell, ['member', 'always-on', machine.name]))
      machine.kind = 'voter'
    }
  },
  restore: (turn) => {
    const machine = turn.dice.pick(turn.world.voters(turn.cell))!
    return takeCell(turn) ? () => restore(turn, machine) : undefined
  },
  'lose voters': (turn) => {
    const { world, dice, cell } = turn
    const full = world.members(cell).filter(({ kind }) => kind !== 'light')
    const survivor = dice.pick(full.filter(({ kind }) => kind === 'sleeper')) ?? dice.pick(full)!
    const voters = world.voters(cell).filter((one) => one !== survivor)
    const lost = dice.chance(0.5) ? voters : voters.slice(0, 1)
    if (lost.length === 0 || !takeCell(turn)) return undefined
    return () => lose(turn, lost, [survivor, ...full.filter((one) => one !== survivor && !lost.includes(one))])
  },
  'lose an operator': (turn) => {
    const { world, dice, cell } = turn
    if (world.cells.filter(({ isLost }) => !isLost).length < 3 || cell === world.cells[0] || !takeCell(turn))
      return undefined
    cell.isLost = true
    const [machines, at] = [all(turn), world.voters(world.cells[0])[0]!]
    return async () => {
      await delay(dice.between(0, 2000))
      await Promise.all(machines.map((machine) => world.destroy(machine)))
      await world.withKill(dice, [at], 5000, () => delay(5000))
    }
  },
}
