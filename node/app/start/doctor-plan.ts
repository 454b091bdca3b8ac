// Makes one consistent report from the findings of all features.
import { kairos, type Action } from '../../../protocols/shared/advice.ts'
import type { Diagnosis } from '../../base/host/feature.ts'
import { lasting, withRemedy, type Finding } from '../../base/host/findings.ts'

/** The advised verbs that propose a command to the cell. No verb declares that, so this is the only list. */
const AGREED_VERBS = new Set([
  'invite',
  'pin add',
  'pin rm',
  'token create',
  'policy set',
  'schema add',
  'host allow',
  'validator remove-site',
])
const changesCell = ({ verb }: Action): boolean => AGREED_VERBS.has(verb) || verb.split(' ')[0] === 'member'

/** A damaged store can make the diagnosis fail, and each finding then keeps its own remedy. */
export async function withPlan(findings: Finding[], loadDiagnosis?: () => Promise<Diagnosis>): Promise<Finding[]> {
  if (loadDiagnosis === undefined || !findings.some(({ isDiagnosed }) => isDiagnosed)) return findings
  const plan = await loadDiagnosis()
    .then((diagnosis) => diagnosis.advise())
    .catch(() => undefined)
  const isStopped = findings.some(({ check, ok }) => check === 'cell' && !ok)
  return findings.map((one) => {
    if (one.isDiagnosed) return plan ? withRemedy(one, plan) : one
    return isStopped ? postponeAgreed(one) : one
  })
}

/** A cell without a leader would refuse these commands. */
function postponeAgreed(one: Finding): Finding {
  if (!one.actions?.some(changesCell)) return one
  // The leader may return only when these nodes run, so their start cannot wait for it.
  const starts = one.actions.filter(({ verb, names = [] }) => verb === 'run' && names.length > 0)
  const text =
    starts.length > 0
      ? `start ${starts.flatMap(({ names }) => names).join(', ')}, and then run ${kairos('doctor')} again`
      : `once the cell has a leader again, ${one.remedy!.replace(/^[A-Z](?=[a-z])/, (first) => first.toLowerCase())}`
  const actions = starts.length > 0 ? starts : one.actions.filter((action) => !changesCell(action))
  return lasting(withRemedy(one, { text, actions }), 'the cell has no leader')
}
