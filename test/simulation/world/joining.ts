/** How a machine gets into the mesh. Several features do this. */
import { setTimeout as delay } from 'node:timers/promises'
import type { Answer, Cell, Kind, Node } from './types.ts'
import { isRunning, type World } from './world.ts'

/** More would make each step slow, and show little that is new. */
export const MAX_MEMBERS = 7
/** Many actions need one of these steps. */
export const NEW_VOTER = '{new} joins {node} as a voter'
export const NEW_OPERATOR = '{new} joins {node} as a new operator'

export function invitation(kind: Kind): string {
  return { voter: 'invite', sleeper: 'invite --sleeps' }[kind] ?? `invite --role ${kind} --allow all`
}

export function setUpFlags({ names, address }: Node): string {
  return `--name ${names[0]} --listen ${address} --profile test`
}

/** Types a command on each of the nodes, until one has the right to it. */
export async function typeOnAny(world: World, nodes: Node[], command: string): Promise<Answer | undefined> {
  let answer: Answer | undefined
  for (const node of new Set(nodes.filter(isRunning))) if ((answer = await world.type(node, command)).ok) break
  return answer
}

/** Joins with the ticket in an answer. The operator tries twice, and then gives the machine up. */
export async function redeem(world: World, node: Node, invited: Answer | undefined): Promise<boolean> {
  const ticket = invited?.json.ticket
  for (let tries = 0; ticket && tries < 2; tries++) {
    const { ok, json } = await world.type(node, `join ${ticket} ${setUpFlags(node)}`)
    if (!ok) continue
    Object.assign(node, { peerId: json.peerId, state: 'member', mayBeOut: false })
    return true
  }
  node.state = 'lost'
  return false
}

/** Adds a machine to the cell of `by`. @returns the new member, if it could join */
export async function addMember(world: World, id: string, by: Node, kind: Kind): Promise<Node | undefined> {
  const node = world.addNode(id, by.cell, kind)
  const invited = await typeOnAny(world, [by, ...world.fullNodes(by.cell)], invitation(kind))
  node.isNew = true
  if (!(await redeem(world, node, invited))) return undefined
  await world.start(node)
  node.isNew = false
  return node
}

/** Whether this full node is sure to have the state of its cell, and to stay. */
export function canInherit({ mayBeOut, isBusy, isDamaged, isNew }: Node): boolean {
  return !mayBeOut && !isBusy && !isDamaged && !isNew
}

/** Whether a cell could go on without this node: it has another full node that is not still joining or already going. */
export function hasHeir(world: World, node: Node): boolean {
  return world.fullNodes(node.cell).some((one) => one !== node && canInherit(one))
}

/** @returns the running full nodes that vote on motions */
export async function findValidators(world: World, cell?: Cell): Promise<Node[]> {
  const found: Node[] = []
  for (const node of world.fullNodes(cell)) {
    const members = (await world.get(node, 'validators'))?.operators.flatMap((one) => one.members) ?? []
    if (members.some(({ isSelf, isValidator }) => isSelf && isValidator)) found.push(node)
  }
  return found
}

/** Whether the member that this node replaces sees it without a vote, once its last messages have arrived. */
export async function isStandingBy(world: World, { replaces: old, peerId }: Node): Promise<boolean> {
  if (old === undefined) return false
  await delay(500)
  const { members = [] } = (await world.get(old, 'members?stale=true')) ?? {}
  const isKept = members.some(({ isSelf, draining }) => isSelf && !draining)
  return isKept && members.every((one) => one.peerId !== peerId || one.sleeps)
}
