import { withWeight } from '../../../../consensus/chain/sites.ts'
import { kairos, type Advice } from '../../../../protocols/shared/advice.ts'
import type { ValidatorsDocument } from '../../../mesh/chain/index.ts'
import { someOf } from '../../../base/cli/text.ts'
import { advice, good, warning, type Finding } from '../../../base/host/findings.ts'

const BRING_BACK = 'Start the members that are away, or replace them.'

/**
 * @param voters - how many the cell has, this node included if `isVoter`
 * @param away - the names of the voters that are not connected
 */
export function quorum(voters: number, isVoter: boolean, hasSleeper = false, away: readonly string[] = []): Finding {
  const check = 'cell quorum'
  const couldGoOn = !isVoter || voters >= 3
  if (couldGoOn && 2 * (voters - Number(isVoter) - away.length) <= voters)
    return warning(
      check,
      `the cell would have no quorum, because these voters are away: ${away.join(', ')}`,
      BRING_BACK,
    )
  if (couldGoOn)
    return good(
      check,
      'the other voters are a majority, so the cell would go on if they can reach each other without this node',
    )
  const remedy = `Run three full nodes: ${kairos('invite --role full')}.`
  if (voters === 2)
    return advice(
      check,
      `the cell has two voters, so it would stop until ${kairos('recover')} runs on the other`,
      remedy,
      'add a third full node',
    )
  if (hasSleeper)
    return advice(
      check,
      `this is the only voter, so the cell would stop until ${kairos('recover')} runs on a member that sleeps`,
      remedy,
    )
  return advice(
    check,
    'this is the only voter, so pins and names could only come back from a backup',
    remedy,
    'run three full nodes',
  )
}

/** @param cell - this node's cell. A follower need not be connected to the validators of other cells. */
export function chain({ operators, total }: Pick<ValidatorsDocument, 'operators' | 'total'>, cell?: string): Finding {
  const check = 'chain quorum'
  const self = operators.flatMap(({ members }) => members).find(({ isSelf, isValidator }) => isSelf && isValidator)
  if (self === undefined || 3 * self.power < total) {
    const away = operators
      .filter((operator) => self !== undefined || operator.cell === cell)
      .flatMap(({ members }) => members)
      .filter(({ isValidator, isSelf, isConnected }) => isValidator && !isSelf && !isConnected)
    const lost = away.reduce((sum, { power }) => sum + power, self?.power ?? 0)
    if (away.length === 0 || 3 * lost < total) return good(check, 'the chain would go on')
    const names = someOf(away.map(({ name, peerId }) => name || peerId))
    return warning(check, `the chain would not go on, because these validators are away: ${names}`, BRING_BACK)
  }
  const share = self.power === total ? 'is the only validator' : 'has a third or more of the voting power'
  const [until, remedy] =
    withWeight(operators).length === 1
      ? [
          'the cell removes it or is restored',
          'A cell of four full nodes has four validators and survives the loss of one.',
        ]
      : [`the others run ${kairos('recover')}`, 'Run more full nodes in this cell, or add operators to the mesh.']
  return advice(check, `this node ${share}, so the chain would halt until ${until}`, remedy)
}

export interface SingleCopies {
  count: number
  /** The name or CID of one of them. */
  example: string | undefined
  /** Whether there are more pins than were looked at. */
  isPartial: boolean
  remedy: string | Advice
}

export function content({ count, example, isPartial, remedy }: SingleCopies): Finding {
  const check = 'single copies'
  if (count === 0) return good(check, `no pin${isPartial ? ' among those looked at' : ''} has its only copy here`)
  const pins = count === 1 ? '1 pin has its' : `${count} pins have their`
  const such = example === undefined ? '' : `, such as ${example}`
  const message = `${isPartial ? 'at least ' : ''}${pins} only copy on this machine${such}`
  return advice(check, message, remedy, 'keep a second copy of every pin')
}
