import { optionalService } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Policy } from './policy.ts'

/** What a policy needs of the gates, which belong to a later group of features. */
export interface PolicyGates {
  /** Whether the gate of a signal is open on this node. */
  isOpen(signal: string): boolean
}

export const policyGates = optionalService<PolicyGates>('gates')

/** Lets a policy ask for locks. */
export function withGates(node: NodeContext, policy: Policy | undefined): Policy | undefined {
  if (policy !== undefined) policy.isLocked = (signal) => node.use(policyGates).isOpen(signal)
  return policy
}
