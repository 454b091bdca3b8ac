// What no plan may do, whatever the facts are (README.md).
import { assertInvariant } from '../../../protocols/shared/invariant.ts'
import { liveLeader } from './diagnose-cell.ts'
import { needsDirectory, type Facts, type Plan, type Request } from './plan.ts'

/** @throws {CodedError} E_INVARIANT */
export function checkPlan({ steps, losses }: Plan, facts: Facts, request: Request): void {
  const running = 'fault' in facts ? undefined : facts
  const self = facts.cell?.members.find(({ isSelf }) => isSelf)
  const begun = running?.unfinished ?? []
  const named = [...request.lost, ...request.stolen, ...begun].map(({ peerId }) => peerId)
  const asking = [request, ...request.accept, running?.chain.underWay]
  const namedCells = asking.flatMap((one) => one?.without ?? [])
  for (const step of steps) {
    const revoked = step.kind === 'generation' ? step.revoke : step.kind === 'remove' ? [step.peerId] : []
    const dropped = step.kind === 'recover-chain' ? step.without : []
    const isNamed = revoked.every((one) => named.includes(one)) && dropped.every((one) => namedCells.includes(one))
    assertInvariant(!revoked.includes(self?.peerId ?? ''), 'a recovery would revoke its own key')
    assertInvariant(isNamed || request.isAttended, 'a recovery would give up on a node that nobody has named')
    assertInvariant(losses.length > 0 || !needsDirectory(step), 'a recovery would replace a store without a warning')
    const leader = step.kind === 'generation' && running?.cell ? liveLeader(running.cell, request) : undefined
    assertInvariant(leader === undefined, 'a recovery would split a cell that has a leader')
  }
}
