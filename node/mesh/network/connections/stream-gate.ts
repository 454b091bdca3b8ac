import type { StreamMiddleware } from '@libp2p/interface'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { holds, NOBODY, requireRight } from '../../../base/host/member-limit.ts'
import { streamRule } from '../limit-rules.ts'
import type { NetworkMembers } from '../types.ts'

/** Checks every stream of a limited member, in both directions, before anything is read or written. */
export function streamGate(members: Pick<NetworkMembers, 'meshId' | 'self' | 'limitOf'>): StreamMiddleware {
  return (stream, connection, next) => {
    const [own, theirs] = [members.self.allow, members.limitOf(connection.remotePeer)]
    if (own !== undefined || theirs !== undefined) {
      const { from = NOBODY, to = NOBODY, resource } = streamRule(stream.protocol, members.meshId) ?? {}
      const isOutbound = stream.direction === 'outbound'
      // The peer would only reset the stream, so this node names the missing right itself.
      if (isOutbound) requireRight(own, from, resource)
      if (!holds(theirs, isOutbound ? to : from, resource))
        throw new CodedError('E_FORBIDDEN', `the limits of ${connection.remotePeer} do not allow ${stream.protocol}`)
    }
    next(stream, connection)
  }
}
