import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { resolvePaths } from '../../node/base/config/paths.ts'
import { messageOf } from '../../protocols/shared/errors.ts'
import { rest } from '../../protocols/shared/pause.ts'
import { cellLacks } from './cells.ts'
import { kairos } from './cli.ts'
import { viewOf } from './client.ts'
import { DAYS_PER_SECOND, NODES, type PlannedNode } from './plan.ts'
import { configure, foundMesh, isMember, prepareGuests, type PlacedNode, type PrepareOptions } from './prepare.ts'
import { say } from './say.ts'
import { runSensors } from './sensors.ts'
import { Story } from './story.ts'
import { introductionOf, sightLine } from './view.ts'

const PORT = 18_789
const POLL_MS = 500

/** Only the relay is on both networks. */
const meets = (one: PlannedNode, other: PlannedNode): boolean =>
  one !== other && other.role !== 'light' && (one.role !== 'light' || other.role === 'relay')

/** The local mesh with each node in a container of its own, called as the node. */
export function placeInContainers(root: string): PlacedNode[] {
  return NODES.map((node) => ({
    ...node,
    path: join(root, node.name),
    listen: `/ip4/0.0.0.0/tcp/${PORT}`,
    bootstrap: NODES.filter((other) => meets(node, other)).map(({ name }) => `/dns4/${name}/tcp/${PORT}`),
    apiPort: 3333,
  }))
}

/**
 * Founds the mesh if there is none. A mesh that has lost a founder continues without it, because it cannot be
 * recreated.
 */
export async function prepareFounderVolumes(nodes: PlacedNode[], options: PrepareOptions): Promise<void> {
  const founders = nodes.filter(({ founder }) => founder)
  const member = founders.find(isMember)
  if (member === undefined) await foundMesh(founders, options)
  else await Promise.all(founders.filter((node) => !isMember(node)).map((node) => adopt(node, member, options)))
  await Promise.all(founders.filter(isMember).map(configure))
}

/** Completes the setup of a founder that was stopped between the creation of the genesis and its own `init`. */
async function adopt(node: PlacedNode, member: PlacedNode, { signal }: PrepareOptions): Promise<void> {
  const { genesis } = resolvePaths({ path: member.path })
  await kairos(node.path, ['init', '--genesis', genesis], signal).catch((error: unknown) => {
    say(`${node.name} stays out: ${messageOf(error)}`)
    say('  its volume was lost or is new; restore a backup, or start over: docker-compose down --volumes')
  })
}

/**
 * Runs while the first founder is up, whose API invites the others. Once a mesh exists, a guest that cannot join blocks
 * no other node, because the cell may need those for a majority before it can invite.
 */
export async function prepareGuestVolumes(nodes: PlacedNode[], options: PrepareOptions): Promise<void> {
  const issuer = nodes[0]!
  while (!nodes.every(isMember) && (await viewOf(issuer.path)) === undefined)
    await delay(POLL_MS, undefined, { signal: options.signal })
  const guests = nodes.filter(({ founder }) => !founder)
  const isNew = !guests.some(isMember)
  // They join in turn, because a node takes only four handshakes at a time from one address.
  for (const guest of guests) {
    await prepareGuests([issuer, guest], options).catch((error: unknown) => {
      if (isNew) throw error
      say(`${guest.name} stays out: ${messageOf(error)}`)
      say(`  kairos member rm ${guest.name} --lost on ${issuer.name}, if it was a member; then start the mesh again`)
    })
  }
}

/** Replays the recording at all sites until it is stopped, and logs the story of `npm start` as it happens. */
export async function tellStory(nodes: PlacedNode[], { signal }: PrepareOptions): Promise<void> {
  const first = nodes[0]!
  const sensing = runSensors(nodes, DAYS_PER_SECOND, signal)
  say(introductionOf(DAYS_PER_SECOND).join('\n'))
  // A pin should find all three voters of its cell.
  const isWhole = async (): Promise<boolean> => {
    const status = (await viewOf(first.path))?.status
    return status?.ready === true && cellLacks(first, status.cells).length === 0
  }
  while (!signal.aborted && !(await isWhole())) await rest(POLL_MS, signal)
  const command = `docker compose exec ${first.name} kairos`
  const story = new Story(first, signal, (sight) => say(sightLine(sight, command)))
  await Promise.all([sensing, story.pin(nodes[1]!), story.witness()])
}
