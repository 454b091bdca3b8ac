import { command, suggest } from '../../../../protocols/shared/advice.ts'
import type { ValidatorsDocument } from '../../../mesh/chain/index.ts'
import { shellWord, someOf } from '../../../base/cli/text.ts'
import { advice, good, warning, type Finding } from '../../../base/host/findings.ts'

const [LET_INVITE, ADD_NODES] = ['let a second node invite', 'run three full nodes']
const BRING_BACK = 'Start the members that are away, or replace them.'

/** @param others - the other members that may invite */
export function invitations(
  mayInvite: boolean,
  others: readonly { name: string; isAway: boolean }[],
  hasOtherMembers: boolean,
  mayFound = true,
): Finding {
  const check = 'right to invite'
  const names = (some: typeof others): string => some.map(({ name }) => name).join(', ')
  const present = others.filter(({ isAway }) => !isAway)
  if (present.length > 0) return good(check, `${names(present)} can still invite`)
  const remedy = hasOtherMembers
    ? suggest`Let another member invite too: ${command('member grant', ['NAME', 'issue'], { if: 'chosen' })}.`
    : `Invite the next full node with that right: \`kairos invite --role full --rights issue${mayFound ? ' found' : ''}\`.`
  if (others.length > 0) return warning(check, `the other members that may invite are away: ${names(others)}`, remedy)
  const who = mayInvite ? 'only this node may invite' : 'no member of the cell is known to have the right to invite'
  const message = `${who}, so nobody could join until the cell grants the right`
  return advice(check, message, remedy, hasOtherMembers ? LET_INVITE : undefined)
}

/**
 * @param holders - the names of the nodes that are known to have the right `found`
 * @param next - a member of this cell that could get it
 */
export function founding(holders: readonly string[], next: string | undefined): Finding {
  const check = 'right to found'
  if (holders.length > 1) return good(check, `${someOf(holders)} can invite new operators`)
  const who = holders.length === 0 ? 'no node is known to have' : `only ${holders[0]} has`
  const remedy =
    next === undefined
      ? 'Invite the next full node with that right: `kairos invite --role full --rights issue found`.'
      : `Have the operators give it to a member: run \`kairos validator move found ${shellWord(next)}\` on a validator.`
  return advice(check, `${who} the right found, which is needed to invite a new operator`, remedy)
}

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
  const remedy = 'Run three full nodes: `kairos invite --role full`.'
  if (voters === 2)
    return advice(
      check,
      'the cell has two voters, so it would stop until `kairos recover` runs on the other',
      remedy,
      'add a third full node',
    )
  if (hasSleeper)
    return advice(
      check,
      'this is the only voter, so the cell would stop until `kairos recover` runs on a member that sleeps',
      remedy,
    )
  return advice(
    check,
    'this is the only voter, so pins and names could only come back from a backup',
    remedy,
    ADD_NODES,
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
    operators.length === 1
      ? [
          'the cell removes it or is restored',
          'A cell of four full nodes has four validators and survives the loss of one.',
        ]
      : ['the others run `kairos recover`', 'Run more full nodes in this cell, or add operators to the mesh.']
  return advice(check, `this node ${share}, so the chain would halt until ${until}`, remedy)
}

export interface SingleCopies {
  count: number
  /** The name or CID of one of them. */
  example: string | undefined
  /** Whether there are more pins than were looked at. */
  isPartial: boolean
  remedy: string
}

export function content({ count, example, isPartial, remedy }: SingleCopies): Finding {
  const check = 'single copies'
  if (count === 0) return good(check, `no pin${isPartial ? ' among those looked at' : ''} has its only copy here`)
  const pins = count === 1 ? '1 pin has its' : `${count} pins have their`
  const such = example === undefined ? '' : `, such as ${example}`
  const message = `${isPartial ? 'at least ' : ''}${pins} only copy on this machine${such}`
  return advice(check, message, remedy, 'keep a second copy of every pin')
}
