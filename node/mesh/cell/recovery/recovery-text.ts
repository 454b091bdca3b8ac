import { kairos } from '../../../../protocols/shared/advice.ts'
import { counted, printable } from '../../../base/cli/text.ts'
import type { NamedNode, RecoveryPlan } from './recovery-plan.ts'

/** What a person reads before agreeing to a recovery. */
export function planText(plan: RecoveryPlan): string {
  const { cell, generation, lastEntry, unconfirmedEntries, pinsHeldElsewhere, leftBehind, revoked } = plan
  const lines = [
    `This starts generation ${generation} of cell ${cell}, with this node as its only voter.`,
    'Kept:',
    `  All that this node has, up to entry ${lastEntry.index} of term ${lastEntry.term} (last change at ${lastEntry.time}):`,
    `  ${counted(plan.pins, 'pin')}, ${counted(plan.revocations, 'revocation')}, and all names and keys.`,
    unconfirmedEntries > 0 && `  No quorum had confirmed the last ${unconfirmedEntries} of these entries to this node.`,
    'May be lost:',
    '  Every change that the cell made without this node after that entry, including revocations.',
    plan.isLogDamaged &&
      '  Changes that only the damaged Raft log had: none after a clean stop, and the last ones after a crash.',
    pinsHeldElsewhere > 0 && `  The content of ${counted(pinsHeldElsewhere, 'pin')} that only other members hold.`,
    '  Open tickets, which become void.',
    'Held back until you confirm it:',
    '  All that is public or shared, and the access of every other node.',
    leftBehind.length > 0 &&
      `Left behind: ${namesIn(leftBehind)}. They may have later work, or may have recovered the cell too.\n` +
        `  They could form a second cell, and you must then choose one history with ${kairos('recover')}.`,
    revoked.length > 0 && `Revoked for good: ${namesIn(revoked)}.`,
  ]
  return lines.filter((line) => line !== false).join('\n')
}

/** The next steps after a recovery. */
export function nextStepsText({ cell, generation, leftBehind, revoked }: RecoveryPlan, self: string): string {
  const open = leftBehind.filter(({ peerId }) => !revoked.some((node) => node.peerId === peerId))
  const lines = [
    `Start this node with ${kairos('up')} or ${kairos('run')}, and add members with ${kairos('invite')}.`,
    `Check ${kairos('share ls')}, end what you had withdrawn without this node, and run ${kairos('share confirm')}.`,
    open.length > 0 && `Revoke each old member that is lost for good with ${kairos('member rm NAME --lost')}.`,
    open.length > 0 && 'To bring an old member back, run `cell rejoin` there before you start it.',
    'If the mesh has other operators, they must accept the new generation by a motion:',
    `  validator move generation ${cell} ${generation} --member ${self}`,
  ]
  return lines.filter((line) => line !== false).join('\n')
}

function namesIn(nodes: readonly NamedNode[]): string {
  return printable(nodes.map(({ name }) => name).join(', '))
}
