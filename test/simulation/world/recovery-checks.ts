/** Compares what an advised recovery has done and said with the machines. */
import { Failure } from './failure.ts'
import type { Answer, Complaint, Node } from './types.ts'
import type { World } from './world.ts'

/** @returns why the cell needs no new generation, if it does not */
async function findStrength(world: World, { cell }: Node): Promise<string | undefined> {
  for (const node of world.fullNodes(cell)) {
    const { role, voters = [] } = (await world.get(node, 'cell')) ?? {}
    if (role === 'leader') return `${node.id} led it`
    const sound = world.fullNodes(cell).filter((one) => voters.includes(one.peerId) && !one.isDamaged && !one.mayBeOut)
    // A member that was away may list voters that have lost their vote since.
    const isCurrent = sound.every(({ kind }) => kind === 'voter') && node.kind === 'voter'
    if (!cell.isRecovered && isCurrent && 2 * sound.length > voters.length && sound.length > 1)
      return `its voters ${sound.map(({ id }) => id).join(', ')} are sound`
  }
  return undefined
}

/** @returns the short ids of the folders that have no owner; undefined if the node does not say */
async function listOrphans(world: World, node: Node): Promise<string[] | undefined> {
  const findings = (await world.get(node, 'doctor'))?.findings
  return findings?.filter(({ check }) => check === 'folder owners').map(({ actions }) => actions[0].args[0])
}

/** Looks at the cell before the command. @returns the check of its answer */
export async function watchRecovery(
  world: World,
  node: Node,
  told: Complaint,
): Promise<(answer: Answer) => Promise<void>> {
  const strength = await findStrength(world, node)
  const { folders = [] } = (await world.get(node, 'recovery'))?.cell ?? {}
  const before = folders.length === 0 ? undefined : await listOrphans(world, node)
  return async ({ json: { doneKinds = [], doneLosses } }) => {
    if (strength !== undefined && doneKinds.includes('generation'))
      throw new Failure('the advice splits a cell that works', `${strength}, and ${node.id} was told: ${told.text}`)
    const after = before && doneKinds.includes('remove') && (await listOrphans(world, node))
    for (const id of after ? folders.map((one) => one.id.slice(0, 12)) : []) {
      const isListed = doneLosses.some((loss) => loss.includes(id))
      if (!before!.includes(id) && isListed !== after.includes(id))
        world.report('the losses of a plan are untrue', `${node.id} ${isListed ? 'invents' : 'hides'} the folder ${id}`)
    }
  }
}
