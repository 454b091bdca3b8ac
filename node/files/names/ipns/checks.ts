import { kairos } from '../../../../protocols/shared/advice.ts'
import { bad, good, warning, type Finding } from '../../../base/host/findings.ts'
import { timeOf } from '../../pins/index.ts'
import type { Tree } from '../../../../consensus/cell-state/index.ts'
import { imports, publications } from './commands.ts'

/** Records are looked up every minute, and the result is recorded once an hour. */
const LONGEST_UNSEEN_MS = 3 * 3_600_000

/**
 * For `kairos doctor`; nothing in a cell without IPNS names.
 *
 * @param untaken - published names whose record no other node has, as the leader knows
 */
export function checkIpns(tree: Tree, untaken: readonly string[], now: number): Finding[] {
  const followed = [...imports.entries(tree)]
  const published = publications.use(tree).keys
  if (published + followed.length === 0) return []
  const lost = followed.filter(([, { seen }]) => now - seen > LONGEST_UNSEEN_MS)
  const findings = lost.map(([name, { address, seen }]) =>
    bad(
      'ipns',
      `${name} follows /ipns/${address}, but no valid record of that address was found since ${timeOf(seen)}`,
      `ask its publisher, or stop following it: ${kairos(`name set ${name} @${name}`)}`,
    ),
  )
  if (untaken.length > 0)
    findings.push(
      warning(
        'ipns',
        `no other node has the record of ${untaken.join(', ')}`,
        `check which peers are connected with ${kairos('peers', '')}`,
      ),
    )
  return findings.length > 0 ? findings : [good('ipns', `${published} names published, ${followed.length} followed`)]
}
