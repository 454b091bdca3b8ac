import { command, suggest } from '../../../../protocols/shared/advice.ts'
import { bad, diagnosed, good, lasting, warning, type Finding } from '../../../base/host/findings.ts'
import type { RecoveryDocument } from './routes.ts'

/** Findings of `doctor` about recoveries. A chain that has never met one has none. */
export function checkRecovery({ state, recoveries, offered, generation }: RecoveryDocument): Finding[] {
  const findings: Finding[] = []
  const last = recoveries.at(-1)
  if (last !== undefined)
    findings.push(good('chain recovery', `halted after epoch ${last.after}, recovered at ${last.checkpoint}`))
  const other = offered.at(-1)
  // Where this node's chain stands still, the finding `chain` says so.
  if (other !== undefined && state !== 'left-behind') {
    const message = `${other.by.name} of cell ${other.cell} follows a recovery after epoch ${other.after}, and this node does not`
    findings.push(
      lasting(
        warning('chain split', message, suggest`ask its operator why; ${command('chain status')} shows the checkpoint`),
        'Only the operator of that node can bring it back.',
      ),
    )
  }
  if (generation !== null) {
    const message = `the other operators have not accepted generation ${generation.number} of this cell, so its attestations do not count`
    findings.push(
      diagnosed(
        bad('chain generation', message, `a validator runs \`${generation.motion}\`, and the others vote for it`),
      ),
    )
  }
  return findings
}
