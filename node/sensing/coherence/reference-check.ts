import { kairos } from '../../../protocols/shared/advice.ts'
import { good, warning, type Finding } from '../../base/host/findings.ts'
import type { Parts } from '../../base/host/node-context.ts'

const CHECK = 'reference'

/** Says why sites that could be compared with each other are not, and warns a site that cannot take part. */
export function checkReference(node: Parts): Finding[] {
  const { rhythmSites, isComparable } = node.referenceFacts()
  if (node.reference() === 'mesh') {
    if (isComparable || !node.coherence.isLive) return [good(CHECK, 'the sites are compared with each other')]
    const message = 'the sites are compared with each other, and the signal of this node counts as zero'
    return [
      warning(CHECK, message, `set signal.source to none, and add the sensor with ${kairos('signal add --chain')}`),
    ]
  }
  if (rhythmSites < 2 || node.chain.state.policy.reference !== 'auto') return []
  return [
    warning(
      CHECK,
      'the sites are compared with a fixed oscillator, so the chain does not report a drifting rhythm as locked',
      `every site needs a signal of ${kairos('signal add --chain')} with the same rhythm; ${kairos('coherence')} lists the sites`,
    ),
  ]
}
