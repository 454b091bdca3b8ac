// These three functions load their code on first use, because a program that only calls `startNode` needs none of it.
import type { KairosNode } from './app/library/node/kairos-node.ts'
import type { FoundOptions, InvitedOptions, JoinOptions, OpenOptions } from './app/library/node/options.ts'

let loading: Promise<typeof import('./bring-up.ts')> | undefined
/** One promise serves all calls, so that nodes start in the order of their calls. */
const load = (): NonNullable<typeof loading> => (loading ??= import('./bring-up.ts'))

/** Founds a mesh with a full node, and starts it. If the directory has its node already, that one is started. */
export async function foundMesh(options: FoundOptions): Promise<KairosNode> {
  return (await load()).foundMesh(options)
}

/**
 * Joins a mesh in the role that the ticket gives, and starts the node. If the directory has joined that mesh already, its
 * node is started, and the ticket only tells it where to find the mesh.
 */
export function joinMesh(ticket: string, options: JoinOptions): Promise<KairosNode>
/** Joins through a node of this program, which makes a ticket only if the directory has no node yet. */
export function joinMesh(inviter: KairosNode, options: InvitedOptions): Promise<KairosNode>
export async function joinMesh(ticket: string | KairosNode, options: InvitedOptions): Promise<KairosNode> {
  return (await load()).joinMesh(ticket, options)
}

/** Starts the node that a directory has already, in place of `kairos run`. */
export async function openNode(options: OpenOptions): Promise<KairosNode> {
  return (await load()).openNode(options)
}
