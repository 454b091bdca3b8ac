import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { PolicyGates } from '../../state/tokens/index.ts'
import { Gate } from './gate.ts'

/** Serves the policy, which cannot import this feature. */
export function create(node: NodeContext): RunningFeature<PolicyGates> {
  const gate = new Gate(node)
  return {
    provides: {
      isOpen: (signal) => gate.check(signal, 'the policy') === undefined,
    },
  }
}
