import { isQuorum } from '../../../../consensus/chain/validators.ts'
import { pinsOnlyAt, type Tally } from './pin-checks.ts'
import type { Powers, Source } from './source.ts'
import { cellFault, chainFault, type SurveyedNode, type Survey } from './survey.ts'
import type { Missing } from './types.ts'

export function checkCell(found: Survey, node: SurveyedNode): Missing[] {
  if (node.cell === found.ownCell && found.cellProblem !== undefined)
    return [{ check: 'cell', message: found.cellProblem }]
  const voters = found.nodes.filter(({ cell, isVoter }) => cell === node.cell && isVoter)
  const others = voters.filter(({ peerId }) => peerId !== node.peerId)
  const faults = others.flatMap((other) => cellFault(found, other) ?? [])
  if (2 * (others.length - faults.length) > voters.length) return []
  const message = `cell ${node.cell} would lose its quorum`
  if (faults.length > 0) return [{ check: 'cell', message: `${message}: ${faults.join('; ')}` }]
  const size = voters.length === 1 ? 'one voter' : 'two voters'
  return [{ check: 'cell', message: `${message}, because it has only ${size}`, isPause: true }]
}

/** The validators of the next epoch, of the one after it, and of those that follow the cell's pending attestations. */
function validatorSets({ chain }: Pick<Survey, 'chain'>, asked: string): Powers[] {
  const listed = chain.operators.flatMap(({ members }) => members)
  const next: Powers = listed.filter(({ power }) => power > 0)
  // A member that its cell no longer lists still decides one more epoch, and only the total shows its power.
  const power = chain.total - next.reduce((sum, one) => sum + one.power, 0)
  const peerId = listed.some((one) => one.peerId === asked) ? '' : asked
  return [power > 0 ? [...next, { peerId, power }] : next, chain.next.validators, ...(chain.pending?.sets ?? [])]
}

function hasQuorum(set: Powers, counts: (peerId: string) => boolean): boolean {
  const sum = (some: Powers): number => some.reduce((total, { power }) => total + power, 0)
  return isQuorum(sum(set.filter(({ peerId }) => counts(peerId))), sum(set))
}

/** Whether no epoch can be decided without this validator. */
export function hasVeto(found: Pick<Survey, 'chain'>, peerId: string): boolean {
  return validatorSets(found, peerId).some((set) => !hasQuorum(set, (other) => other !== peerId))
}

export function checkChain(found: Survey, node: SurveyedNode): Missing[] {
  const sets = validatorSets(found, node.peerId)
  const validators = new Set(sets.flat().map(({ peerId }) => peerId))
  if (!validators.has(node.peerId)) return []
  const others = found.nodes.filter(({ peerId }) => peerId !== node.peerId && validators.has(peerId))
  const sound = others.filter((other) => chainFault(found, other) === undefined).map(({ peerId }) => peerId)
  if (sets.every((set) => hasQuorum(set, (peerId) => sound.includes(peerId)))) return []
  const faults = others.flatMap((other) => chainFault(found, other) ?? [])
  if (faults.length > 0 || !hasVeto(found, node.peerId))
    return [
      {
        check: 'chain',
        message: `the chain would lose its quorum: ${faults.join('; ') || 'a validator has left its cell'}`,
      },
    ]
  return [
    { check: 'chain', message: `the chain would pause, because it needs the vote of ${node.name}`, isPause: true },
  ]
}

/** Whether the other voters of the own cell can take over the node's part in the chain. */
export function canHandOver(found: Survey, node: SurveyedNode): boolean {
  const heirs = found.nodes.filter(
    ({ cell, peerId, isVoter }) => cell === node.cell && peerId !== node.peerId && isVoter,
  )
  const isSound = (heir: SurveyedNode): boolean => (cellFault(found, heir) ?? chainFault(found, heir)) === undefined
  return node.cell === found.ownCell && node.status !== undefined && heirs.length > 0 && heirs.every(isSound)
}

export async function checkPins(source: Source, found: Survey, node: SurveyedNode): Promise<Missing[]> {
  const { lone, uncopied } = await pinsOnlyAt(source, found, node.peerId)
  const some = ({ count, first }: Tally): string =>
    count === 1 ? `the pin ${first}` : `${count} pins, such as ${first}`
  const obstacles: Missing[] = []
  if (uncopied.count > 0)
    obstacles.push({ check: 'pins', message: `no other running member has a whole copy of ${some(uncopied)}` })
  if (lone.count > 0)
    obstacles.push({
      check: 'pins',
      message: `${node.name} holds the only copy of ${some(lone)} in its cell`,
      isPause: true,
    })
  return obstacles
}
