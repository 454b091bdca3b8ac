import { expect } from 'chai'
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { HEIGHTS_AHEAD } from '../../protocols/shared/heights-ahead.ts'
import { eventually } from '../helpers/processes.ts'
import { handedIn, pushLines, someReadings, storedReadings } from '../helpers/sensing/kept-readings.ts'
import { complaints } from './inspection.ts'
import { FOUNDERS, settles, type Role, type World } from './world.ts'

const EPOCH_MS = 250

/** The chain can go on without gamma. Alpha has a sensor and a folder, and beta hosts for alpha. */
export async function found(world: World): Promise<void> {
  await world.mesh.found(FOUNDERS, EPOCH_MS, ['alpha=2', 'beta=2'], '--idle-epoch', `${EPOCH_MS}ms`)
  await world.start(...FOUNDERS)
  await world.did('beta', 'host', 'allow', 'alpha', '--space', '100MiB')
  await mkdir(world.stage.path('docs'))
  for (const name of ['a', 'b', 'c']) await writeFile(world.stage.path('docs', name), name)
  await world.did('alpha', 'folder', 'add', world.stage.path('docs'))
  await world.untilPruned()
  await promiseReadings(world, await keepReadings(world, await join(world, 'light', 'alpha'), 400))
}

export async function join(world: World, role: Role, cell: string): Promise<string> {
  const name = await admit(world, role, cell)
  world.nodes.set(name, { cell, role })
  await world.mesh.place(name)
  await world.start(name)
  if (role === 'full')
    await settles(`${name} votes`, async () =>
      expect(await world.did(cell, 'members')).to.match(RegExp(`${name} .*voter`)),
    )
  return name
}

export async function admit(world: World, role: Role, cell: string): Promise<string> {
  const name = world.unique(role)
  const ticket = await world.did(cell, 'invite', '--role', role, '--allow', 'all', '-q')
  await world.typed(name, 'join', ticket, '--name', name, '--profile', 'test', '-q')
  return name
}

/** A new node takes the place of the oldest one of its role, whose machine is lost. */
export async function replace(world: World, role: Role): Promise<void> {
  const [old] = world.joined(role)
  const { cell } = world.nodes.get(old)!
  const { peerId } = await world.ask(old, 'id')
  const name = await join(world, role, cell)
  if (role === 'full') await world.did(cell, 'member', 'grant', name, 'issue')
  await world.mesh.kill(old)
  world.awake.delete(old)
  world.nodes.delete(old)
  world.mesh.forget(old)
  await settles(`${old} is removed`, () => world.did(cell, 'member', 'rm', peerId, '--lost'))
}

/** Time passes in steps that raise no doubt, and each step gets an epoch. */
export async function live(world: World, days: number): Promise<void> {
  for (let left = days; left > 0; left -= 6) {
    await world.pass(Math.min(6, left))
    await world.mesh.reach((await world.height()) + 2, ['alpha'])
  }
}

export async function sleep(world: World, names: string[], meanwhile: () => Promise<void>): Promise<void> {
  const sensor = names.find((name) => world.nodes.get(name)!.role === 'light')
  const backlog = sensor && (await keepReadings(world, sensor, 30))
  await world.stop(...names)
  await meanwhile()
  await world.untilPruned()
  await world.start(...names)
  if (backlog) await promiseReadings(world, backlog)
}

/** Nobody in its cell can vouch for the chain when a whole operator returns, so `doctor` must ask for a checkpoint. */
export async function operatorSleeps(world: World, days: number): Promise<void> {
  const names = [...world.awake].filter((name) => world.nodes.get(name)!.cell === 'gamma')
  await sleep(world, names, () => live(world, days))
  await settles('doctor asks for a checkpoint', async () =>
    expect((await complaints(world, 'gamma')).join('\n')).to.include('chain follow'),
  )
  await settles('gamma takes the checkpoint', () => vouchToGamma(world))
}

async function vouchToGamma(world: World): Promise<void> {
  const { checkpoint } = JSON.parse(await world.did('alpha', 'chain', 'status', '--json'))
  await world.did('gamma', 'chain', 'follow', checkpoint)
}

/**
 * Passes more than the trusting period while the chain runs. If gamma stalls just then for more epochs than consensus
 * buffers, it has slept through that time, and rightly waits for a checkpoint.
 */
export async function leap(world: World, days: number): Promise<void> {
  await world.pass(days)
  await settles('gamma has an epoch of the new date', async () => {
    const { height, time } = (await world.mesh.chain('gamma'))!
    if (Math.abs(Date.parse(time!) - world.calendar.now) < 600_000) return
    if ((await world.height()) > height + HEIGHTS_AHEAD) await vouchToGamma(world)
    expect.fail(`its epoch ${height} is of ${time}`)
  })
}

/** Stops beta and waits for gamma, which would need a checkpoint if it lacked two epochs after a long pause. */
async function haltChain(world: World): Promise<void> {
  await world.stop('beta')
  await world.mesh.reach(await world.height(), ['gamma'])
}

/** All machines are off. Alpha's founder comes back first, and its owner deletes a file by mistake. */
export async function blackout(world: World, days: number): Promise<void> {
  const others = [...world.awake].filter((name) => name !== 'alpha')
  const file = world.unique('thesis')
  const sync = () => world.did('alpha', 'folder', 'status', 'docs', '--wait')
  const tend = () => world.did('alpha', 'task', 'run', 'maintain-folders')
  await writeFile(world.stage.path('docs', file), file)
  await sync()
  const [version] = /baf\w+/.exec(await world.did('alpha', 'folder', 'history', 'docs'))!
  // The folder gets its daily checkpoint, and the next one becomes due.
  for (const _ of [1, 2]) await world.pass(2).then(tend)
  const works = await tokenOf(world, 'alpha', 1)
  await haltChain(world)
  await world.stop(...world.awake)
  world.calendar.pass(days)
  await world.start('alpha')
  expect(await works(), 'an ended token works after a long pause').to.equal(false)
  await expectUnconfirmedClock(world, 'alpha')
  await rm(world.stage.path('docs', file))
  await sync().then(tend)
  await pinForAMonth(world, 'alpha')
  world.promise('a deleted file can be restored', 30, async () => {
    const to = world.stage.path(world.unique('restored'))
    expect(await world.did('alpha', 'folder', 'history', 'docs')).to.include(version)
    await world.did('alpha', 'folder', 'restore', 'docs', '--at', version, '--to', to)
    expect(await readFile(`${to}/${file}`, 'utf8')).to.equal(file)
  })
  // The chain waits for beta, so no operator finds its epochs pruned.
  await world.start(...others.filter((name) => name !== 'beta'), 'beta')
}

/** The host is off for weeks and boots with an old date. Its guest releases a copy before the clock is set. */
export async function hostBootsInThePast(world: World, daysOff: number): Promise<void> {
  const cid = (await world.stage.did('alpha', ['add', '--no-pin', '-Q', '-'], { input: world.unique('photo') })).trim()
  await world.did('alpha', 'pin', 'add', cid, '--with', 'beta', '--wait')
  const works = await tokenOf(world, 'beta', 1)
  await world.pass(2)
  await haltChain(world)
  // Without beta, too few operators are left to confirm a leap.
  for (let day = 0; day < daysOff; day += 5) await world.pass(5)
  world.calendar.setError('beta', -400)
  await world.start('beta')
  expect(await works(), 'an ended token works after a boot with an old date').to.equal(false)
  await expectUnconfirmedClock(world, 'beta')
  await world.did('alpha', 'pin', 'add', cid, '--without', 'beta')
  await eventually(
    'the copy is released',
    async () => !(await world.did('alpha', 'pin', 'status', cid)).includes('at beta'),
  )
  await pinForAMonth(world, 'beta')
  const backlog = await keepReadings(world, 'beta', 30)
  world.calendar.setError('beta', 0)
  await promiseReadings(world, backlog)
  world.promise('a host retains a released copy', 30, async () => {
    await world.did('beta', 'task', 'run', 'released-copies')
    await world.did('beta', 'pin', 'ls', cid)
  })
}

/** These machines lose power, boot with the same wrong date, and get the right one while they run. */
export async function bootWrongly(world: World, names: string[], errorDays: number): Promise<void> {
  const cells = new Set(names.map((name) => world.nodes.get(name)!.cell))
  for (const cell of cells) {
    const works = await tokenOf(world, cell, 30)
    world.promise('a token works', 30, async () => expect(await works()).to.equal(true))
    await pinForAMonth(world, cell)
  }
  for (const name of names) {
    await world.mesh.kill(name)
    world.calendar.setError(name, errorDays)
  }
  await world.start(...names)
  for (const name of names) {
    await expectUnconfirmedClock(world, name)
    if (world.nodes.get(name)!.role === 'full')
      await settles(`the owner writes on ${name}`, () => pinForAMonth(world, name))
  }
  for (const name of names) world.calendar.setError(name, 0)
}

/** Leaves some readings in the backlog of a site. */
async function keepReadings(world: World, site: string, days: number) {
  const [signal, readings] = [world.unique('heat'), someReadings(Date.UTC(2020, 0), 50)]
  await world.did(site, 'signal', 'add', signal, '--push', '--level', '--keep', `${days}d`)
  expect((await pushLines(world.stage, site, signal, readings)).status).to.equal(204)
  return { site, signal, readings, days }
}

async function promiseReadings(
  world: World,
  { site, signal, readings, days }: Awaited<ReturnType<typeof keepReadings>>,
) {
  await world.did(site, 'signal', 'rm', signal)
  await handedIn(world.stage, site)
  const [made, { cell }] = [world.calendar.today, world.nodes.get(site)!]
  const stored = () => storedReadings(world.stage, cell, `${signal}/${site}`)
  world.promise(`${signal} of ${site} is kept for ${days} days, and no longer`, days + 1000, async () => {
    const age = world.calendar.today - made
    if (age < days) expect(await stored()).to.deep.equal(readings)
    else if (age > days) await eventually('the readings expire', async () => (await stored()).length === 0)
  })
}

async function expectUnconfirmedClock(world: World, name: string): Promise<void> {
  expect((await complaints(world, name)).join('\n'), `doctor on ${name}`).to.include('the clock is unconfirmed')
}

/** @returns a function that tells whether the token works */
async function tokenOf(world: World, name: string, days: number): Promise<() => Promise<boolean>> {
  const token = await world.did(
    name,
    'token',
    'create',
    world.unique('guest'),
    '--allow',
    'kv.write',
    '--for',
    `${days}d`,
    '-q',
  )
  return async () => (await world.stage.kairos(name, ['kv', 'set', 'visit', 'yes', '--token', token])).code === 0
}

async function pinForAMonth(world: World, name: string): Promise<void> {
  const [input, { cell }] = [world.unique('draft'), world.nodes.get(name)!]
  const cid = (await world.stage.did(name, ['add', '-Q', '-', '--pin', '--for', '30d'], { input })).trim()
  await world.did(name, 'kv', 'set', input, cid, '--for', '30d')
  const made = world.calendar.today
  world.promise(`${input} on ${name} is kept for 30 days, and no longer`, 400, async () => {
    const codes = () =>
      Promise.all(
        [
          ['pin', 'ls', cid],
          ['kv', 'get', input],
        ].map(async (args) => (await world.stage.kairos(cell, args)).code),
      )
    const age = world.calendar.today - made
    if (age < 30) expect(await codes()).to.deep.equal([0, 0])
    else if (age > 30) await eventually('both expire', async () => !(await codes()).includes(0))
  })
}
