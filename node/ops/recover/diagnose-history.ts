// Two histories of one cell. Only a person chooses between them, and whoever yields keeps its work in an export.
import { command, onNodes, RECOVER, suggest, type Advice } from '../../../protocols/shared/advice.ts'
import { counted, someOf } from '../../base/cli/text.ts'
import { peerIdNamed } from '../../mesh/membership/index.ts'
import { fetchLine, listNames, recoverWith } from './advice.ts'
import { asSentence, isAmong, namesIn, namesNobody, planOf, refusal, sentence, stuck, WITHDRAW } from './plan.ts'
import type { Plan, Request } from './plan.ts'
import type { CellFacts, ExportFacts, RunningFacts } from './routes.ts'

type Rival = CellFacts['rivals'][number]

const MAX_MANUAL = 5

export const YIELDED =
  'Changes that only this node has, apart from its pins, names, keys and revocations, which it keeps in an export. The export also lists its removals and settings, such as the policy and the sharing of folders, for you to repeat. Its new tokens and its leases end.'

function listLedRivals({ rivals }: CellFacts, { stolen }: Request): Rival[] {
  return rivals.filter((one) => one.hasLeader && !isAmong(stolen, one))
}

/** Carries out `--keep`. @returns undefined if this node has the history that is to be kept */
export function choicePlan(facts: RunningFacts, cell: CellFacts, request: Request): Plan | undefined {
  const { keep, isFollowUp } = request
  if (keep === undefined) return undefined
  const peerId = peerIdNamed([facts.self, ...cell.fellows], keep)
  const chosen = cell.rivals.find((one) => one.peerId === peerId)
  if (chosen?.hasLeader === true) return yieldPlan(facts, cell, chosen, request)
  if (chosen !== undefined)
    return stuck(
      `The history of ${chosen.name} has no leader.`,
      suggest`Start its voters, or run ${recoverWith(['--keep', chosen.name], onNodes(chosen.name))} there.`,
      'wait',
    )
  if (peerId === undefined && !isFollowUp) {
    const named = cell.members.filter((one) => one.name === keep || one.peerId === keep)
    if (named.length > 0 && named.every(({ status }) => status === 'revoked'))
      throw refusal(
        `this node has revoked ${keep}, which is final`,
        'that node must first get a new key with `recover --new-key`',
      )
    const advice = suggest`Check the name, and start that node. If it runs, ${fetchLine('there', onNodes(keep))}. If it is gone for good, ${recoverWith(['--keep', facts.self.name], { if: 'chosen' })} keeps the history of this node.`
    return stuck(`No full node of this cell that is called ${keep} is connected.`, advice, 'wait')
  }
  const open = listLedRivals(cell, request).filter(({ isOverruled }) => !isOverruled)
  if (open.length === 0 || cell.leader === null) return undefined
  return planOf({
    problems: [describeSplit(cell, open)],
    steps: [{ kind: 'keep', text: 'Keep the history of this node, and let it write again.' }],
    advice: [
      'Other members of this history stay paused until you do the same there, or until the other history has been given up.',
    ],
  })
}

/** A member without a leader follows a later generation, because a person has started that to continue the cell. */
export function leaderlessPlan(facts: RunningFacts, cell: CellFacts, request: Request): Plan | undefined {
  const rivals = listLedRivals(cell, request)
  const [first] = rivals
  if (first === undefined || request.keep !== undefined) return undefined
  if (first.isLater && rivals.every(({ id }) => id === first.id)) return yieldPlan(facts, cell, first, request)
  return namesNobody({ ...request, accept: [] }) ? askForChoice(facts, cell, rivals) : undefined
}

/** With other operators, a generation that they have not accepted asks for their vote instead. */
export function rivalPlan(facts: RunningFacts, cell: CellFacts, request: Request): Plan | undefined {
  const isAlone = facts.chain.operators.length === 1
  const rivals = listLedRivals(cell, request).filter((one) => !one.isOverruled && (isAlone || one.isLater))
  if (rivals.length === 0) return undefined
  return isAlone || (facts.chain.unaccepted === null && namesNobody(request))
    ? askForChoice(facts, cell, rivals)
    : undefined
}

function describeSplit({ generation }: CellFacts, rivals: readonly Rival[]): string {
  const others = [...Map.groupBy(rivals, ({ id }) => id).values()].map(
    (same) => `generation ${same[0]!.number} on ${namesIn(same)}`,
  )
  const paused = rivals.some(({ pausesWrites }) => pausesWrites) ? ' Writes are paused until you choose one.' : ''
  return `The cell has more than one history: generation ${generation} here, and ${others.join(', and ')}.${paused}`
}

function askForChoice({ self, chain }: RunningFacts, cell: CellFacts, rivals: readonly Rival[]): Plan {
  const vote = chain.operators.length > 1 ? ' Keep the one that the other operators have accepted.' : ''
  const { name, number, isLater } = rivals[0]!
  // No node yields to a history without a leader, so this node would first have to give its own one.
  const isLed = cell.leader !== null
  const own = recoverWith(['--keep', self.name], { ...(isLed && onNodes(...listNames(rivals))), if: 'chosen' })
  const other = recoverWith(['--keep', name], { if: 'chosen' })
  const revoke = recoverWith(['--stolen', name], { if: 'stolen' })
  const { text } =
    suggest`To keep this history, run ${own} ${isLed ? '' : 'here, and then '}on ${namesIn(rivals)}. To keep the other, run ${other} here.${vote} The node that gives its history up saves its differing pins, names and keys in an export. If that node is stolen, run ${revoke}.`
  // Both sides name the same usual choice: the later generation, and of two equal ones the accepted one.
  const yields = !isLed || (number === cell.generation && vote !== '' && chain.unaccepted === null ? false : isLater)
  return stuck(describeSplit(cell, rivals), { text, actions: [revoke, ...(yields ? [other, own] : [own, other])] })
}

function yieldPlan({ chain, self }: RunningFacts, cell: CellFacts, kept: Rival, { stolen }: Request): Plan {
  const { id, name, number } = kept
  const [only, ...others] = chain.operators
  // Each generation of a lone operator continues the chain by itself.
  const withEpochs = others.length === 0 && (cell.leader !== null || only!.generation > 0)
  const members = cell.rivals.filter((one) => one.id === id && !isAmong(stolen, one))
  const text = `Set this node’s copy of the cell’s state${withEpochs ? ' and its epochs' : ''} aside, and join the history of ${name}.`
  const behind = cell.members.filter((one) => /voter|learner/.test(one.seat) && !one.isSelf && !isAmong(members, one))
  // A request holds for the whole cell, so a withdrawal would also end the one by which the kept history asks for its seat.
  const awaitsSeat = chain.operators.some((one) => one.cell === self.cell && one.generation < number)
  const isOwnRequest = chain.unaccepted?.type === 'cell-generation' || !awaitsSeat
  const withdraws = others.length > 0 && chain.underWay?.hasSigned === false && isOwnRequest
  return planOf({
    problems: [describeSplit(cell, members)],
    steps: [
      ...(withdraws ? [WITHDRAW] : []),
      { kind: 'rejoin', target: { generation: id, members: members.map(({ peerId }) => peerId), withEpochs }, text },
    ],
    losses: [
      YIELDED,
      ...(cell.leader !== null && behind.length > 0 ? [`The work of ${namesIn(behind)}, which must yield too.`] : []),
      ...(cell.leader === null ? [`If you did not recover the cell there, name ${name} with --stolen instead.`] : []),
    ],
  })
}

export function describeExport({
  file,
  counts: { pin, name, key, blocks, revocation, token, manual, gap },
  isDamaged,
}: ExportFacts): string {
  const parts = Object.entries({ pin, name, key, revocation, 'token revocation': token }).flatMap(([noun, count]) =>
    count ? counted(count, noun) : [],
  )
  if (manual > 0) parts.push(`${counted(manual, 'change')} to check by hand`)
  if (blocks > 0) parts.push('blocks of folders or other features')
  if (gap > 0) parts.push('perhaps more, which damage has made unreadable')
  return `the export ${file} ${isDamaged ? 'has a damaged line' : `has changes that the cell lacks: ${parts.join(', ') || 'none'}`}`
}

function nameManual(first: readonly string[]): string {
  return `${first.slice(0, MAX_MANUAL).join(', ')}${first.length > MAX_MANUAL ? ', and more in the export' : ''}`
}

export function adviseOnExport({ counts: { pin, name, key, token }, revoked, manual, isDamaged }: ExportFacts): Advice {
  const discard = suggest`give the export up with ${recoverWith(['--discard'], { if: 'chosen' })}`
  const bring = recoverWith(['--import'], { if: 'chosen' })
  if (isDamaged || pin + name + key + token > 0)
    return suggest`run ${bring} to bring the exported changes into the cell, or ${discard}`
  const check = manual.length > 0 ? `check ${nameManual(manual)}, and repeat what you still want; ` : ''
  if (revoked.length === 0)
    return suggest`${check}when your devices have sent their files again and nothing is missing, ${discard}`
  return suggest`${check}revoke ${someOf(revoked)} with ${command('member rm', ['NAME', '--lost'], { if: 'lost' })}, and --stolen after a theft (${bring} revokes those that the cell does not know), or ${discard}`
}

/** Carries out `--import` and `--discard`. */
export function exportPlan({ exports, isExportDue, cell }: RunningFacts, { wish, isFollowUp }: Request): Plan {
  const problems = exports.map((one) => sentence(describeExport(one)))
  if (isFollowUp) return planOf({ problems, advice: exports.map((one) => asSentence(adviseOnExport(one))) })
  if (isExportDue) problems.push('An export is not written yet, because this node has not caught up with its cell.')
  if (wish === 'import' && cell?.leader === null)
    return stuck('The cell has no leader.', suggest`Run ${RECOVER} first.`, 'wait')
  if (wish === 'import' && isExportDue) return stuck(problems.at(-1)!, 'Run the command again later.', 'wait')
  if (problems.length === 0) return planOf({})
  const [conflicts, revoked] = [exports.flatMap((one) => one.conflicts), exports.flatMap((one) => one.revoked)]
  const ifRevoked = (text: string): string[] => (revoked.length > 0 ? [text] : [])
  const ifAny = (type: 'pin' | 'token' | 'manual', text: string): string[] =>
    exports.some(({ counts }) => counts[type] > 0) ? [text] : []
  if (wish === 'discard')
    return planOf({
      problems,
      steps: [{ kind: 'discard', text: 'Delete the export.' }],
      losses: [
        'These changes, and their blocks.',
        ...ifRevoked(`The revocation of ${someOf(revoked)}.`),
        ...ifAny('token', 'The revocations of tokens, so those tokens go on working.'),
      ],
    })
  const replaced = `The cell’s values of ${someOf(conflicts)}, which both histories have changed. To keep one, delete its line in the export.`
  const removed = exports.flatMap((one) => one.removed ?? [])
  const revived = `The cell’s removal of ${nameManual(removed)}, which the import brings back. To keep one removed, delete its line in the export, which has "isRemoved".`
  return planOf({
    problems,
    steps: [{ kind: 'import', text: 'Bring the pins, names, keys and revocations of the export into the cell.' }],
    losses: [
      ...(conflicts.length > 0 ? [replaced] : []),
      ...(removed.length > 0 ? [revived] : []),
      ...ifAny(
        'manual',
        `Removals and differing settings, unless you repeat them: ${nameManual(exports.flatMap((one) => one.manual))}.`,
      ),
      ...ifAny(
        'pin',
        'The cell’s removals and changes of the pins in the export. To keep one, delete the line of that pin.',
      ),
      ...ifRevoked(
        `The other history had revoked ${someOf(revoked)}. Those that are no members here are revoked for good.`,
      ),
    ],
  })
}
