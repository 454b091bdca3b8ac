import { hintOf, kairos, RECOVER, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { peerIdNamed } from '../../mesh/membership/index.ts'
import { readLine } from './line.ts'
import { allOperators, refusal, type Facts, type Named, type Request } from './plan.ts'

const WISHES = ['line', 'newKey', 'import', 'discard', 'cancel'] as const

export interface RecoverFlags extends Partial<Record<(typeof WISHES)[number], true>> {
  keep?: string
  displace?: string[]
  lost?: string[]
  stolen?: string[]
  accept?: string[]
  backup?: string
  newStore?: string[]
  copy?: true
  yes?: true
  dryRun?: true
}

/** Looks up the names on the command line. @throws {CodedError} E_MEMBER_UNKNOWN, E_INVALID_INPUT */
export function requestOf(facts: Facts, flags: RecoverFlags): Request {
  const running = 'fault' in facts ? undefined : facts
  const members = facts.cell?.members ?? []
  const cells = running
    ? allOperators(running.chain)
        .map(({ cell }) => cell)
        .filter((cell) => cell !== running.self.cell)
    : []
  const memberNamed = (text: string): Named => {
    // A name can be given again once its node has gone.
    const active = members.filter(({ status }) => status === 'active')
    const peerId = peerIdNamed(active, text) ?? peerIdNamed(members, text)
    const member = members.find((one) => one.peerId === peerId)
    if (member === undefined)
      throw new CodedError('E_MEMBER_UNKNOWN', `this node knows no member ${text} of its cell`, {
        hint: `run the command on a full node of that member’s cell; ${kairos('members --stale')} and ${kairos('peers')} list the names, and ${kairos('validators')} lists the cells that --lost takes too`,
      })
    if (member.isSelf)
      throw new CodedError('E_INVALID_INPUT', `${text} is this node`, { hint: 'run the command on another member' })
    return { peerId: member.peerId, name: member.name }
  }
  const isCell = (text: string): boolean => cells.includes(text) && !members.some(({ name }) => name === text)
  // A backup with secrets has the key of the stolen node, and no other member may be left to revoke it.
  const self = members.find(({ isSelf }) => isSelf)
  const isRestored = running?.cell?.generation !== 0 && members.every(({ isSelf, seat }) => isSelf || seat === 'none')
  const mayBeSelf = 'fault' in facts ? facts.backup?.hasKey === true : isRestored
  const [lost, named] = [wordsIn(flags.lost), wordsIn(flags.stolen)]
  const stolen = named.filter((text) => !mayBeSelf || ![self?.name, self?.peerId].includes(text))
  const isSelfStolen = stolen.length < named.length
  if (flags.displace !== undefined && flags.accept === undefined)
    throw new CodedError('E_USAGE', '--displace needs a recovery line to accept', { hint: 'add --accept LINE' })
  if ('fault' in facts && facts.missing !== undefined && [...lost, ...stolen, ...(flags.accept ?? [])].length > 0)
    throw refusal(`this node does not start: ${facts.fault.message}`, hintOf(facts.fault)!)
  const hasNoNames = facts.cell === null && lost.length + stolen.length > 0
  if ('fault' in facts && (flags.accept !== undefined || hasNoNames))
    throw refusal(
      `this node cannot look up names or accept a line: ${facts.fault.message}`,
      suggest`run ${RECOVER} without --lost, --stolen and --accept first`,
    )
  const accept = (flags.accept ?? []).map((line) => readLine(running!.meshId, line))
  const wish = WISHES.find((one) => flags[one]) ?? (isSelfStolen && running ? 'newKey' : undefined)
  return {
    lost: lost.filter((text) => !isCell(text)).map(memberNamed),
    stolen: stolen.map(memberNamed),
    isSelfStolen,
    without: lost.filter(isCell).sort(),
    accept,
    backup: flags.backup,
    keep: flags.keep,
    displace: wordsIn(flags.displace),
    wish,
    isTrusted: false,
    hasTriedFolders: false,
    hasNewKey: false,
    isCopy: flags.copy === true,
    newStores: wordsIn(flags.newStore),
    isAttended: flags.yes === undefined,
    isFollowUp: false,
  }
}

function wordsIn(given: readonly string[] = []): string[] {
  return [...new Set(given.flatMap((text) => text.split(',')))]
}
