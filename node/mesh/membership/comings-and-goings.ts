import { memberChangedBy } from '../../../consensus/cell-state/index.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { countingLog } from '../../base/telemetry/counting-log.ts'

/** Of one member in ten minutes. A flapping connection is counted. */
const MAX_LINES = 6
/** An older change of the roster is only being replayed. */
const RECENT_MS = 60_000
const MAX_REMEMBERED = 1000
const CHANGES = { active: 'has joined the mesh', left: 'has left the mesh', revoked: 'was removed from the mesh' }

/** Logs who joins and leaves the cell, and who connects and disconnects. @returns a function that ends this */
export function logComingsAndGoings(node: NodeContext): () => void {
  const { membership, network, cellState, clock } = node
  const tell = countingLog(node.log.forComponent('kairos:members'), MAX_LINES)
  // A joiner's first connection ends with its ticket, so a peer counts as connected once it has told its status.
  const connected = new Map<string, string>()
  const onStatus = ({ peerId }: { peerId: string }): void => {
    const member = connected.has(peerId) ? undefined : membership.member(peerId)
    if (member === undefined || network.link(peerId) === undefined) return
    // In a large mesh, connections to other cells come and go by design.
    if (network.isLarge && member.cell !== membership.self.cell) return
    connected.set(peerId, member.name)
    tell(peerId, 'info', `${member.name} is connected`, { peerId, role: member.role, cell: member.cell })
  }
  const onDisconnected = ({ peerId }: { peerId: string }): void => {
    const name = connected.get(peerId)
    if (connected.delete(peerId)) tell(peerId, 'info', `${name} is no longer connected`, { peerId })
  }
  const told = new Map<string, string>()
  const onChanged = (keys: readonly string[]): void => {
    for (const peerId of keys.flatMap((key) => memberChangedBy(key) ?? [])) {
      const entry = peerId === membership.self.peerId ? undefined : membership.verifier.roster?.entry(peerId)
      if (entry === undefined || clock.now() - entry.since > RECENT_MS || told.get(peerId) === entry.status) continue
      if (told.size === MAX_REMEMBERED) told.clear()
      told.set(peerId, entry.status)
      tell(`roster ${peerId}`, 'info', `${entry.name} ${CHANGES[entry.status]}`, { peerId, role: entry.role })
    }
  }
  network.events.on('status', onStatus)
  network.events.on('disconnected', onDisconnected)
  for (const peerId of network.libp2p.getPeers().map(String)) if (network.status(peerId)) onStatus({ peerId })
  const unsubscribe = cellState?.subscribe(onChanged, () => undefined)
  return () => {
    network.events.off('status', onStatus)
    network.events.off('disconnected', onDisconnected)
    unsubscribe?.()
  }
}
