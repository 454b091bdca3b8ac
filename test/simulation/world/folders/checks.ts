/** Brings the devices of a folder to rest as `folder status` and the manual say, and compares them with the model. */
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { Failure } from '../failure.ts'
import { typeOnAny } from '../joining.ts'
import type { Node } from '../types.ts'
import { explain, type World } from '../world.ts'
import type { Folder } from './model.ts'

const CONVERGENCE_S = 150
const CHECKED_VERSIONS = 3
/** The status says this if the only way out is to add the directory as a new folder. */
const BEGIN_ANEW = /kairos folder add/

export async function listFolders(world: World, node: Node): Promise<any[]> {
  return (await world.get(node, 'folders'))?.folders ?? []
}

/** Undoes what unfinished steps have left on a device. @returns its status, or undefined if it cannot be a writer */
export async function mendDevice(world: World, folder: Folder, node: Node): Promise<any> {
  const share = async (): Promise<boolean | undefined> => {
    const command = `folder share ${folder.name} ${node.peerId} --as writer --timeout 30s`
    return (
      await typeOnAny(
        world,
        folder.devices.filter((one) => one !== node),
        command,
      )
    )?.ok
  }
  const readStatus = async () => (await world.ask(node, `folder status ${folder.name} --wait --timeout 30s`)).json
  const row = (await listFolders(world, node)).find(({ name }) => name === folder.name)
  // A drive that is mounted again needs no new join.
  if (row?.causes?.includes('marker-missing')) row.reason = (await readStatus()).reason
  // A node that was restored on another machine still names the directory of the old one.
  const mustRejoin = row && (row.directory !== folder.directory(node) || /kairos folder join/.test(row.reason))
  if (mustRejoin) await folder.type(node, 'rm', '--yes')
  if (mustRejoin || row === undefined) {
    const isJoined = (await folder.join(node)).ok || ((await share()) && (await folder.join(node)).ok)
    if (!isJoined) return undefined
  }
  if (row?.state === 'paused') await folder.type(node, 'resume')
  if (row?.only) await folder.type(node, 'only', '--all')
  const status = await readStatus()
  // A handed file waits a week for a device that is gone, unless a person ends that.
  const gone = world.nodes
    .filter((one) => !folder.devices.includes(one))
    .flatMap(({ names, peerId }) => [...names, peerId])
  if (status.skipped?.some(({ awaits }) => awaits?.some((name) => gone.includes(name))))
    await folder.type(node, 'resume')
  const isReader = status.members?.some(({ peerId, role }) => peerId === node.peerId && role === 'reader')
  if (!isReader && !/kairos folder share|not shared|no longer shared/.test(status.reason)) return { ...row, ...status }
  if (await share()) return readStatus()
  await folder.type(node, 'rm', '--yes')
  return undefined
}

export function isBeyondRepair(folder: Folder, status: any): boolean {
  const reasons = JSON.stringify([status?.reason, status?.skipped, status?.warnings])
  return folder.isShaken && (BEGIN_ANEW.test(reasons) || /damaged|no node has|lacks/.test(reasons))
}

/** @returns the devices that sync, or none if the folder must be begun anew */
export async function converge(world: World, folder: Folder): Promise<Node[]> {
  const statuses = new Map<Node, any>()
  const isAtRest = await world.within(CONVERGENCE_S, async () => {
    statuses.clear()
    for (const node of folder.devices) {
      const status = await mendDevice(world, folder, node)
      if (status !== undefined) statuses.set(node, status)
    }
    const [first] = statuses.values()
    return statuses.values().every(({ state, version }) => state === 'in sync' && version === first.version)
  })
  if (isAtRest) return [...statuses.keys()]
  if (statuses.values().some((status) => isBeyondRepair(folder, status))) return []
  const lines = [...statuses].map(
    ([{ id }, one]) => `${id} is ${one.state}: ${one.reason ?? JSON.stringify(one.skipped)}`,
  )
  throw new Failure('a folder does not get in sync', lines.join('\n'))
}

/** The devices must have the same files as the newest version, and the earlier versions must still be whole. */
export async function checkVersions(world: World, folder: Folder, synced: Node[]): Promise<void> {
  const [at] = synced
  const files = folder.filesOn(at)
  const compare = (other: Map<string, string>, where: string): void => {
    if (isDeepStrictEqual(files, other)) return
    const detail = `${at.id} has ${[...files].join(' ')}, but ${where} has ${[...other].join(' ')}`
    world.report('a folder differs although it is in sync', detail)
  }
  for (const node of synced) {
    compare(folder.filesOn(node), node.id)
    folder.noteStored(node, [...files.values()])
  }
  if (folder.isShaken) return
  const extract = async (command: string, input?: string) => {
    const directory = join(at.machine.home, world.numbered('extracted'))
    const answer = await world.ask(at, `folder ${command} ${directory} --timeout 60s`, { input })
    if (!answer.ok) throw new Failure('a version of a folder cannot be restored', `${command}: ${explain(answer)}`)
    return folder.read(directory)
  }
  compare(await extract(`restore ${folder.name} --to`), 'the newest version')
  const { version, copies } = (await world.insist(at, `folder status ${folder.name}`)).json
  const isHeld = ({ host, state, version: held }) =>
    state === 'held' && held === version && !folder.doubtfulHosts.has(host)
  if (copies?.hosts.some(isHeld)) compare(await extract('recover --key-file -', folder.recoveryKey), 'a host')
  if (folder.hasShortHistory) return
  if (world.system.calendarMs > 0)
    for (const node of world.fullNodes(folder.home)) await world.ask(node, 'task run maintain-folders')
  const retained = [...folder.versions].filter(([, { period }]) => period.isRunning)
  const history = (await world.insist(at, `folder history ${folder.name}`)).stdout
  for (const [cid] of retained)
    if (!history.includes(cid)) world.report('a version leaves the history early', `${at.id} does not list ${cid}`)
  for (const [cid, { contents }] of retained.slice(-CHECKED_VERSIONS)) {
    const found = [...(await extract(`restore ${folder.name} --at ${cid} --to`)).values()]
    const missing = contents.filter((name) => !found.includes(name))
    if (missing.length > 0) world.report('a version of a folder lacks a file', `${cid} lacks ${missing.join(', ')}`)
  }
}
