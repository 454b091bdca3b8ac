/** Brings the devices to rest as the manual tells a person to, and holds their disks against the oracle. */
import assert from 'node:assert/strict'
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { eventually } from '../../../helpers/processes.ts'
import type { Dice } from '../../../simulation/dice.ts'
import { filesIn, type Files } from './oracle.ts'
import { DEVICES, ROLES, type World } from './world.ts'

const VERSIONS_PER_ROUND = 3
const MENDING_MS = 60_000

const refuse = (faults: string[], where: string): void =>
  assert.ok(faults.length === 0, `${where}: ${faults.join('; ')}`)

export const share = (world: World, device: string, role = ROLES[device]) =>
  world.attempt('desk', `folder share ${world.folder} ${world.peerIds[device]} --as ${role}`)

export const joinFolder = (world: World, device: string) =>
  world.attempt(device, ['folder', 'join', world.folder, world.directory(device), '--cell', 'desk'])

/** Links stay on the disks when they are turned off, and the folder is incomplete while it skips them. */
export function removeLinks(world: World, device: string): void {
  for (const entry of readdirSync(world.directory(device), { withFileTypes: true }))
    if (entry.isSymbolicLink()) rmSync(join(entry.parentPath, entry.name), { force: true })
}

/** Undoes what an interrupted action has left. @returns the device's version if it is in sync */
async function mend(world: World, device: string): Promise<string | undefined> {
  const { folder, isDisturbed, wasRolledBack } = world
  removeLinks(world, device)
  if (isDisturbed && device !== 'desk') await share(world, device)
  const [row] = (await world.insist(device, 'folder ls')).folders
  world.note(`${device} is ${row?.state} at ${row?.version} ${row?.reason ?? ''}`)
  if (row === undefined) await joinFolder(world, device)
  else if (row.name !== folder || (wasRolledBack && /older or forked access list/.test(row.reason)))
    await world.attempt(device, `folder rm ${row.name} --yes`)
  else if (row.only !== undefined) await world.attempt(device, `folder only ${folder} --all`)
  else if (row.state === 'paused') await world.attempt(device, `folder resume ${folder}`)
  else if (row.state === 'in sync') return row.version
  else if (row.pending.delayed) await world.attempt(device, `folder status ${folder} --wait`)
  // A status cuts the pause before a retry short. It also scans, which would hide a change that the device has missed.
  else if (isDisturbed && row.state !== 'syncing')
    world.note(JSON.stringify((await world.attempt(device, `folder status ${folder}`))?.skipped ?? []))
  return undefined
}

/** Waits until all devices are in sync at one version, and have the same files. */
export function converge(world: World): Promise<{ version: string; files: Files }> {
  const commonVersion = async () => {
    const versions = new Set<string | undefined>()
    for (const device of DEVICES) versions.add(await mend(world, device))
    return versions.size === 1 ? [...versions][0] : undefined
  }
  return eventually('all devices are in sync and have the same files', async () => {
    const version = await commonVersion()
    if (version === undefined) return undefined
    const disks = await Promise.try(() => DEVICES.map((device) => filesIn(world.directory(device)))).catch(() => [])
    const isEqual = disks.length > 0 && disks.every((files) => isDeepStrictEqual(files, disks[0]))
    return isEqual && (await commonVersion()) === version && { version, files: disks[0]! }
  })
}

/** Runs a command whose last argument is a new directory. @returns what it wrote there */
async function extracted(world: World, node: string, command: string[]): Promise<Files> {
  const directory = world.path(world.newName('extracted'))
  await world.insist(node, [...command, directory])
  const files = filesIn(directory)
  rmSync(directory, { recursive: true })
  return files
}

/**
 * A file that only the trash has was rescued, unless a person gave it up or the history that had it is gone. Direct sync
 * marks a file as superseded if a person replaced it before any version had it, and the oracle finds a wrong mark as a loss.
 */
export async function checkTrash(world: World, device: string): Promise<void> {
  // A file also counts as not stored while the search for it goes on.
  await eventually(`the trash of ${device} has rescued nothing`, async () => {
    const { files } = await world.insist(device, `folder trash ls ${world.folder}`)
    const rescued = files.filter(
      ({ stored, superseded, path, reason }) =>
        !stored &&
        !superseded &&
        !world.oracle.mayBeUnstored(path) &&
        !(world.oracle.hasDamage && /damaged/.test(reason)),
    )
    world.note(`the trash of ${device} has rescued ${JSON.stringify(rescued)}`)
    return rescued.length === 0
  })
  await world.insist(device, `folder trash empty ${world.folder} --yes`)
}

/** Judges the round that began at the version `since`. @returns the version at its end */
export async function checkRound(world: World, since: string | undefined, dice: Dice): Promise<string> {
  const { version, files } = await converge(world)
  const stored = (at: string) => extracted(world, 'desk', ['folder', 'restore', world.folder, '--at', at, '--to'])
  refuse(world.oracle.faultsAtEnd(files), 'on every device')
  for (const device of DEVICES) await checkTrash(world, device)
  assert.deepEqual(await stored(version), files, 'the newest version differs from the disks')
  const history = (await world.insist('desk', `folder history ${world.folder}`)).versions.map((row) => row.version)
  const between: string[] = world.oracle.hasDamage ? [] : history.slice(1, Math.max(0, history.indexOf(since)))
  const sample = Array.from({ length: VERSIONS_PER_ROUND }, () => dice.pick(between))
  for (const at of between.filter((one) => sample.includes(one) || world.suspectVersions.has(one)))
    refuse(world.oracle.faultsOfVersion(await stored(at)), at)
  // No full node can hand over a pin that has lost a block for good.
  if (world.oracle.hasDamage) await world.insist('desk', `folder prune ${world.folder} --yes`)
  world.oracle = world.oracle.next(files)
  return version
}

/**
 * The recovery key must get the newest files from the host. A host refuses a folder for good if access was changed on both
 * sides of a restore, and the status must then name the way out.
 */
export async function checkHost(world: World): Promise<void> {
  await world.insist('friend', 'host allow desk --space 1GiB')
  await world.insist('desk', `folder hosts ${world.folder} --with friend`)
  const mendedByMs = performance.now() + MENDING_MS
  const outcome = await eventually('the host holds the newest version', async () => {
    const { copies, version } = await world.insist('desk', `folder status ${world.folder}`)
    world.note(JSON.stringify(copies))
    const isForked = world.wasRolledBack && /refuses the head.*--everywhere/.test(copies?.hosts[0]?.message)
    if (isForked && performance.now() > mendedByMs) return 'forked'
    return copies?.hosts[0]?.state === 'held' && copies.hosts[0].version === version
  })
  if (outcome === 'forked') return world.note('the host refuses the folder for good')
  const files = await extracted(world, 'friend', ['folder', 'recover', '--key', world.path('recovery.key')])
  assert.deepEqual(files, filesIn(world.directory('desk')), 'the recovered files differ from the disks')
}
