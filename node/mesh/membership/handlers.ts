import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { serve } from '../../base/http/serve.ts'
import { Guests } from './guests.ts'
import { checkAddresses } from './invite.ts'
import { answerIssuers, issuerNetwork } from './issuer-queries.ts'
import { explainLimit } from './limits.ts'
import { inviteMember } from './routes.ts'

export function create(node: NodeContext): RunningFeature {
  const { role } = node.membership.self
  const guests = role === 'full' || role === 'relay' ? new Guests(node) : undefined
  if (node.membership.self.allow !== undefined) node.api.authorize(explainLimit(node.membership.self))
  return {
    async start() {
      node.membership.useNetwork(issuerNetwork(node))
      await guests?.start()
    },
    stop: async () => guests?.stop(),
    answers: { issuers: () => answerIssuers(node) },
    handlers: [serve(inviteMember, ({ params }) => node.operations.invite(params))],
    checks: async () => [await checkAddresses(node)],
  }
}
