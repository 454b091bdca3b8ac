import { countsSites } from '../../../consensus/chain/sites.ts'
import { good, warning, type Finding } from '../../base/host/findings.ts'
import type { Parts } from '../../base/host/node-context.ts'

const CHECK = 'reference'
const SWITCH = 'kairos validator move policy reference=auto'

/** Says why sites that could be compared with each other are not, and warns a site that cannot take part. */
export function checkReference(node: Parts): Finding[] {
  const { policy } = node.chain.state
  const { rhythmSites, isComparable, isAwaited, obstacle } = node.referenceFacts()
  if (node.reference() === 'mesh') {
    const step = obstacle ?? 'run `kairos validator move policy events=on` once all nodes are upgraded'
    const events = policy.events ? '' : `, but epochs sign no events yet: ${step}`
    if (isComparable || !node.coherence.isLive) return [good(CHECK, `the sites are compared with each other${events}`)]
    const message = 'the sites are compared with each other, and the signal of this node counts as zero'
    return [warning(CHECK, message, 'set signal.source to none, and add the sensor with `kairos signal add --chain`')]
  }
  const hasTwoSites = rhythmSites >= 2 || (obstacle !== undefined && node.pool.freshReports >= 2)
  if (!hasTwoSites || policy.reference === 'oscillator') return []
  const message =
    'the sites are compared with a fixed oscillator, so a rhythm that drifts is not signed as phase-locked'
  if (policy.reference !== undefined) {
    const remedy =
      'every site needs a signal of `kairos signal add --chain` with the same rhythm; `kairos coherence` lists the sites'
    return [warning(CHECK, message, remedy)]
  }
  if (!isAwaited)
    return [
      warning(
        CHECK,
        message,
        `upgrade all nodes, then run \`${SWITCH}${countsSites(policy) ? '' : ' arithmetic=sites'}\``,
      ),
    ]
  const remedy = `the mesh switches by itself when all full nodes are connected and every node is upgraded; if a node is gone for good, remove it or run \`${SWITCH}\``
  return [warning(CHECK, obstacle === undefined ? message : `${message}; ${obstacle}`, remedy)]
}
