import type { Parts } from '../../base/host/node-context.ts'

/** @returns one sentence for each key that is known to be on two machines, this node's own first */
export function twinTexts({ network, membership }: Pick<Parts, 'network' | 'membership'>): string[] {
  const nameOf = (peerId: string): string => membership.member(peerId)?.name || peerId
  const reporters = network.ownTwinSeenBy.map(nameOf)
  return [
    ...(reporters.length === 0 ? [] : [`two machines use the key of this node, as seen by ${reporters.join(', ')}`]),
    ...network.twins.map((peerId) => `two machines use the key of ${nameOf(peerId)}`),
  ]
}
