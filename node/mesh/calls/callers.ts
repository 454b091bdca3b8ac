// Decides which peers may call a route. This is the only place that does.
import type { Member } from '../../../protocols/admission/index.ts'
import type { Head } from '../../../protocols/calls/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { optionalService } from '../../base/host/feature.ts'
import { callerWithin, NOBODY, requireRight, type Need } from '../../base/host/member-limit.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Caller } from '../../base/http/caller.ts'
import { FOR_OWNERS, type Callers } from '../../base/http/peer-route.ts'
import { splitRight, type Right } from '../../base/http/right-list.ts'
import type { Route } from '../../base/http/route.ts'

const tokens = optionalService<{
  callerOf(
    holder: Record<'tokenName' | 'tokenSigner', string | undefined> & {
      name: string
      subject: string
      rights: Right[]
    },
  ): Caller
}>('tokens')

const CALLERS: Record<Callers, { words: string; has(peer: Member, isOfCell: boolean): boolean }> = {
  'full nodes of the cell': {
    words: 'the full nodes of its cell',
    has: ({ role }, isOfCell) => isOfCell && role === 'full',
  },
  cell: {
    words: 'the full and light nodes of its cell',
    has: ({ role }, isOfCell) => isOfCell && (role === 'full' || role === 'light'),
  },
  'full nodes': { words: 'full nodes', has: ({ role }) => role === 'full' },
  mesh: { words: 'members of the mesh', has: () => true },
}

export const needOf = ({ peers, action }: Route): Need => peers?.need ?? (action === undefined ? NOBODY : [action])

/** @throws {CodedError} E_FORBIDDEN */
export function requireMayCall(self: Member, peer: Member, route: Route): void {
  const callers = route.peers && CALLERS[route.peers.from]
  if (callers?.has(peer, peer.cell === self.cell) !== true)
    throw new CodedError(
      'E_FORBIDDEN',
      `${self.name} answers ${route.path} ${callers ? `only to ${callers.words}` : 'to no peer'}`,
      {
        hint:
          route.peers === FOR_OWNERS
            ? `run the command on ${self.name}, or on a full node of the cell ${self.cell}`
            : undefined,
      },
    )
  requireRight(peer.allow, needOf(route))
}

/** Returns a caller that has the limits of the peer's role, of its certificate, and of the token behind the call. */
export async function callerOf(node: NodeContext, peer: Member, token: Head['token']): Promise<Caller> {
  const name = `node ${peer.name}`
  const own: Caller =
    peer.allow === undefined ? { name, right: 'admin', peer } : { ...callerWithin(peer.allow, name), peer }
  // Only a full node can publish.
  if (peer.role !== 'full') own.may ??= (action) => action !== 'pin.public'
  if (token === undefined) return own
  const held = (await node.load(tokens)).callerOf({
    name,
    subject: token.subject,
    tokenName: token.name,
    tokenSigner: token.signer,
    rights: token.rights.map(splitRight),
  })
  return {
    ...held,
    peer,
    may: (action, resource) => (own.may?.(action, resource) ?? true) && held.may!(action, resource),
    refusal: (action, resource) => own.refusal?.(action, resource) ?? held.refusal!(action, resource),
  }
}
