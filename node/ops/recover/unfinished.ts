// The exits from a replacement, a removal or a departure that was begun and does not end by itself.
import { command, kairos, onNodes, RECOVER, suggest } from '../../../protocols/shared/advice.ts'
import { giveUp, startThem } from './advice.ts'
import { isAmong, namesNobody, planOf, stuck, type Plan, type Request } from './plan.ts'
import type { RunningFacts, Unfinished } from './routes.ts'

const EXITS = `${kairos('leave --operator')} finishes that, and votes with --no withdraw it.`

/** Every exit needs a working cell, so the steps of any other plan come first. */
export function withUnfinished(plan: Plan, { cell, self, unfinished = [] }: RunningFacts, request: Request): Plan {
  if (!cell?.leader) return plan
  if (plan.steps.length > 0) return withPromotions(plan, unfinished)
  const exits = unfinished
    .filter((one) => !isAmong([...request.lost, ...request.stolen], one))
    .map((one) => planExit(one, one.peerId === self.peerId))
  // A command that was given for another purpose only points to the exit.
  if (!namesNobody(request) || request.isFollowUp) {
    const pointers = exits.flatMap(({ problems }) =>
      problems.map((text) => suggest`${text} Run ${RECOVER} again for that.`),
    )
    return { ...plan, advice: [...plan.advice, ...pointers] }
  }
  const all = [plan, ...exits]
  return {
    ...plan,
    problems: all.flatMap(({ problems }) => problems),
    steps: all.flatMap(({ steps }) => steps),
    losses: all.flatMap(({ losses }) => losses),
    advice: all.flatMap(({ advice }) => advice),
    outlook: all.find(({ outlook }) => outlook !== 'fine')?.outlook ?? 'fine',
  }
}

/** The revocation of a lost member ends its replacement, which would leave its successor without a vote. */
function withPromotions(plan: Plan, unfinished: Unfinished[]): Plan {
  const steps = unfinished.flatMap(({ peerId, name, successor }): Plan['steps'] => {
    const isLost = plan.steps.some((step) => step.kind === 'remove' && step.peerId === peerId && !step.isStolen)
    if (!isLost || !successor?.isConnected || !successor.awaitsVote) return []
    if (plan.steps.some((step) => step.kind === 'remove' && step.peerId === successor.peerId)) return []
    return [{ kind: 'promote', peerId: successor.peerId, text: `Give ${successor.name} the vote of ${name}.` }]
  })
  return { ...plan, steps: [...plan.steps, ...steps] }
}

function planExit(one: Unfinished, isSelf: boolean): Plan {
  const { kind, peerId, name } = one
  if (one.successor !== null) return planReplacement(one, one.successor)
  if (kind === 'ticket') {
    const cancel = command('member replace', [name, '--cancel'], { if: 'chosen' })
    return planOf({ advice: [suggest`No successor of ${name} has joined with the ticket yet. ${cancel} voids it.`] })
  }
  if (kind === 'exit') return planOf({ advice: [`The operators are voting on the removal of this cell. ${EXITS}`] })
  if (kind === 'unseated')
    return planOf({
      advice: [`This cell is no longer an operator. ${kairos('doctor')} prints the motion for its return.`],
    })
  if (kind === 'release') {
    const exits = suggest`If it was interrupted, repeat it, or withdraw it with ${command('member always-on', [peerId])}.`
    return planOf({ advice: [suggest`A command has begun to remove the vote of ${name}. ${exits}`] })
  }
  if (kind === 'drain') {
    const exits = suggest`To finish its departure, run ${command('leave', [], { ...onNodes(name), if: 'chosen' })} there. To keep it, run ${command('member undrain', [name])}.`
    return planOf({ advice: [suggest`${name} is being drained. ${exits}`] })
  }
  if (kind === 'departure')
    return stuck(
      `${name} has left, but votes until the others have a quorum without it.`,
      `Keep ${name} running, and start the voters that are away, or name a lost one with --lost.`,
      'wait',
    )
  const problem = `The removal of ${name} is unfinished, so its key is still valid.`
  // If a successor has failed this late, the old member may have the only copies.
  if (isSelf || kind === 'orphaned')
    return stuck(
      problem,
      suggest`To keep ${name}, stop it and run ${command('cell rejoin', [], { ...onNodes(peerId), needs: 'stop' })} there. To revoke it, run ${command('member rm', [peerId, '--lost'], { on: isSelf ? 'fellow' : 'here', if: 'lost' })} on another member.`,
    )
  return planOf({
    problems: [problem],
    steps: [{ kind: 'remove', peerId, isStolen: kind === 'theft', text: `Revoke ${name} for good.` }],
    losses: [`${name} can never connect again.`],
  })
}

function planReplacement({ kind, peerId, name }: Unfinished, successor: NonNullable<Unfinished['successor']>): Plan {
  const ifLost = giveUp([successor.name])
  const absence = `${successor.name} does not answer, so it cannot take over from ${name}.`
  if (!successor.isConnected && kind === 'revocation')
    return stuck(absence, suggest`${startThem([successor])}, which then finishes. ${ifLost}.`)
  if (!successor.isConnected)
    return planOf({
      problems: [absence],
      steps: [{ kind: 'cancel-replacement', peerId, text: `Cancel the replacement, and keep ${name}.` }],
      losses: [`The replacement would need a new ticket. To finish it instead, start ${successor.name}.`],
      advice: [suggest`${ifLost}.`],
    })
  if (kind === 'absence')
    return stuck(
      `${name} does not answer, so it cannot hand over to ${successor.name}.`,
      suggest`${startThem([{ name }])}. If it is lost for good, ${command('member replace', [name], { if: 'lost' })} lists the losses and finishes the replacement.`,
    )
  const withdrawal =
    kind === 'revocation'
      ? ''
      : suggest`, and ${command('member replace', [name, '--cancel'], { if: 'chosen' })} withdraws it`
  return planOf({
    advice: [suggest`${name} is being replaced. ${kairos('status')} says what the replacement waits for${withdrawal}.`],
  })
}
