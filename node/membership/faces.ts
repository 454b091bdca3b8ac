import type { RunningFeature } from '../host/feature.ts'
import type { NodeContext } from '../host/node-context.ts'
import { serve } from '../http/serve.ts'
import { Guests } from './guests.ts'
import { checkAddresses } from './invite.ts'
import { inviteMember } from './routes.ts'

export function create(node: NodeContext): RunningFeature {
  const guests = new Guests(node)
  return {
    start: () => guests.start(),
    stop: () => guests.stop(),
    handlers: [serve(inviteMember, ({ params }) => node.operations.invite(params))],
    checks: async () => [await checkAddresses(node)],
  }
}
