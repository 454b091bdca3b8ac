import { humanDuration } from '../../../base/cli/text.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import type { PeerRow } from '../schemas.ts'

const LOOPBACK = /^(127\.|::1$)/

/** Gives the address through which a peer is connected, or else the last one that it has announced. */
export function formatAddress({ host, relayed, addresses }: Pick<PeerRow, 'host' | 'relayed' | 'addresses'>): string {
  if (host !== undefined) return host
  if (relayed) return 'through a relay'
  const hosts = addresses.flatMap((address) => (address.includes('/p2p-circuit') ? [] : (address.split('/')[2] ?? [])))
  return hosts.find((one) => !LOOPBACK.test(one)) ?? hosts[0] ?? '-'
}

export function formatSeen({ connected, lastSeen }: Pick<PeerRow, 'connected' | 'lastSeen'>): string {
  if (connected) return 'now'
  return lastSeen ? `${humanDuration((machineTime() - Date.parse(lastSeen)) / 1000)} ago` : '-'
}
