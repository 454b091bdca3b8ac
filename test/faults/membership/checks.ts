/** What must hold after each step. */
import assert from 'node:assert/strict'
import { isDeepStrictEqual } from 'node:util'
import { followAdvice, restoreRights } from './advice.ts'
import { addOperator, decide, enter, isOperator } from './joining.ts'
import { NotYet, type Cell, type Machine, type World } from './world.ts'

/** Writes a key through a member. The cell must keep it if the write is acknowledged. */
export async function write(world: World, machine: Machine): Promise<boolean> {
  const [{ cell }, key] = [machine, world.newName('acknowledged/key')]
  const { code } = await world.run(machine, ['kv', 'put', key, machine.id, '--timeout', '10s'])
  if (code === 0 && !cell.isAtRisk) cell.keys.set(key, machine.id)
  return code === 0
}

async function checkKeys(world: World, machine: Machine): Promise<void> {
  await world.until(`${machine.id} writes`, () => write(world, machine))
  const wanted = [...machine.cell.keys]
  const listed = await world.until(`${machine.id} reads`, async () => {
    const { code, stdout } = await world.run(machine, 'kv ls acknowledged/')
    return code === 0 && stdout.split('\n').flatMap((line) => (line === '' ? [] : JSON.parse(line)))
  })
  const found = new Map(listed.map(({ key, value }) => [key, value]))
  const missing = wanted.filter(([key, value]) => found.get(key) !== value)
  assert.deepEqual(missing, [], `${machine.id} lacks acknowledged keys`)
}

/** Each file has one copy, so a member that goes must hand it over. */
async function checkFiles(world: World, cell: Cell): Promise<void> {
  for (const [cid, content] of cell.files)
    await world.until(`${cell.name} has the file ${content}`, async () => {
      const { copies } = await world.insist(cell, ['pin', 'status', cid])
      const holds = ({ peerId }: Machine) => copies.some((one: any) => one.peerId === peerId && one.status === 'pinned')
      const holder = world.members(cell).find(holds)
      if (holder === undefined) throw new NotYet(JSON.stringify(copies))
      return (await world.run(holder, ['cat', cid])).stdout === content
    })
  const content = world.newName('file')
  const cid = await world.until(`${cell.name} stores a file`, async () => {
    const { code, stdout } = await world.run(world.voters(cell)[0]!, 'add - --pin --wait --rmin 1 --rmax 1', content)
    return code === 0 && /baf\w+/.exec(stdout)![0]
  })
  cell.files.set(cid, content)
}

/** The cell lists its full nodes with what is known about them, and the chain lists those that are always on. */
async function checkRoster(world: World, cell: Cell): Promise<void> {
  const full = world.members(cell).filter(({ kind }) => kind !== 'light')
  for (const machine of full.filter(({ label }) => label === undefined)) {
    await world.insist(cell, ['member', 'label', machine.peerId, `rack=${machine.id}`])
    machine.label = machine.id
  }
  const wanted = {
    members: full.map(({ name, kind, label }) => `${name} ${kind} ${label}`).sort(),
    signers: world.voters(cell).map(({ peerId }) => peerId),
  }
  await world.until(`${cell.name} has the members ${JSON.stringify(wanted)}`, async () => {
    const { members } = await world.insist(cell, 'members')
    const { operators } = await world.insist(world.cells[0]!, 'validators')
    const signers = operators.find((one: any) => one.cell === cell.name)?.members.map(({ peerId }: Machine) => peerId)
    const rows = members.map((one: any) => `${one.name} ${one.sleeps ? 'sleeper' : one.status} ${one.labels.rack}`)
    if (isDeepStrictEqual([rows.sort(), signers?.sort()], [wanted.members, wanted.signers.sort()])) return true
    throw new NotYet(JSON.stringify({ rows, signers }))
  })
}

async function checkNewNode(world: World, cell: Cell): Promise<void> {
  const machine = await world.newMachine(cell, 'light')
  await enter(world, machine, 'here')
  await checkKeys(world, machine)
  await world.insist(cell, ['member', 'rm', machine.peerId])
  await world.destroy(machine)
}

/** The new operator stays, or the others vote it out again. */
export async function checkNewOperator(world: World, stays: boolean): Promise<void> {
  const machine = await addOperator(world, stays ? undefined : 'here')
  const { cell } = machine
  if (stays) {
    machine.state = 'member'
    return void world.cells.push(cell)
  }
  await decide(world, ['remove-operator', cell.name], async () => (await isOperator(world, cell)) === false, [machine])
  // A validator votes on two more epochs.
  const { height } = await world.insist(world.cells[0]!, 'chain status')
  await world.until(`${cell.name} has no vote`, async () => {
    const listed = await world.insist(world.cells[0]!, 'validators')
    return listed.height > height + 1 || listed.next === null
  })
  await world.destroy(machine)
}

/** A stranger knows the id of the mesh, or after a recovery a checkpoint that the operators have published since. */
async function checkEpoch(world: World, published: string): Promise<void> {
  const after = Number.parseInt(published, 10)
  const { height, recoveries } = await world.insist(world.cells[0]!, 'chain status')
  assert.ok(height > after, 'the chain has no new epoch')
  for (const machine of world.members())
    await world.until(`${machine.id} has epoch ${height}`, async () => {
      return (await world.get(machine, 'validators'))?.height >= height
    })
  const file = world.stage.path(world.newName('epoch'))
  const from = recoveries.length === 0 ? [] : ['--from', String(after)]
  await world.insist(world.cells[0]!, ['epoch', 'export', String(height), ...from, '-o', file])
  const trust = recoveries.length === 0 ? ['--genesis', world.meshId] : ['--checkpoint', published]
  const { code, stderr } = await world.run({ id: 'stranger' }, ['epoch', 'verify', file, ...trust])
  assert.equal(code, 0, `a stranger cannot verify epoch ${height}: ${stderr}`)
}

/** @param changed - the cells in which something has happened */
export async function checkStep(world: World, changed: Cell[], keepsOperator: boolean): Promise<void> {
  const absent = world.machines.filter(({ state }) => state === 'away')
  for (const machine of absent) machine.state = 'member'
  if (absent.length > 0) await followAdvice(world)
  const lost = world.cells.filter(({ isLost }) => isLost)
  for (const cell of lost) {
    await followAdvice(
      world,
      world.until(`${cell.name} is no operator`, async () => (await isOperator(world, cell)) === false),
    )
    world.cells.splice(world.cells.indexOf(cell), 1)
  }
  for (const cell of world.cells) {
    if (cell.mayLackRights) await restoreRights(world, cell)
    cell.isAtRisk = cell.mayLackRights = false
  }
  await Promise.all(world.members().map((machine) => checkKeys(world, machine)))
  await Promise.all(world.cells.flatMap((cell) => [checkRoster(world, cell), checkFiles(world, cell)]))
  const { checkpoint } = await world.insist(world.cells[0]!, 'chain status')
  const newNodes = world.cells.filter((cell) => changed.includes(cell)).map((cell) => checkNewNode(world, cell))
  await Promise.all([...newNodes, checkNewOperator(world, keepsOperator)])
  await checkEpoch(world, checkpoint)
}
