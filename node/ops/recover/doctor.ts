// What `doctor`, the page and alerts advise after an accident: the plan that `kairos recover --yes` would make.
import { ASK_RECOVER, joinAdvice, RECOVER, suggest, type Advice } from '../../../protocols/shared/advice.ts'
import { diagnose } from './diagnose.ts'
import { requestOf } from './request.ts'
import type { RunningFacts } from './routes.ts'

/** @returns undefined if the diagnosis has nothing to advise */
export function adviseByPlan(facts: RunningFacts): Advice | undefined {
  const { steps, line, advice } = diagnose(facts, requestOf(facts, { yes: true }))
  if (steps.length > 0) return suggest`Run ${ASK_RECOVER}. Its plan: ${steps.map(({ text }) => text).join(' ')}`
  const all =
    line === null ? advice : [suggest`Run ${RECOVER}, which prints what to tell the other operators.`, ...advice]
  return all.length === 0 ? undefined : joinAdvice(all)
}
