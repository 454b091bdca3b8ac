import { memberChangedBy } from '../../../consensus/cell-state/index.ts'
import type { NodeContext } from '../../base/host/node-context.ts'

/** Its lines have the level debug, because a large mesh would flood a log. `kairos run` shows them on a terminal. */
export const MEMBERS_LOG = 'kairos:members'

/** An older change of the roster is only being replayed. */
const RECENT_MS = 60_000
const MAX_REMEMBERED = 1000
const CHANGES = { active: 'has joined the mesh', left: 'has left the mesh', revoked: 'was removed from the mesh' }

/** Logs who joins and leaves the cell, and who connects and disconnects. @returns a function that ends this */
export function logComingsAndGoings(node: NodeContext): () => void {
  const { membership, network, cellState, clock } = node
  const log = node.log.forComponent(MEMBERS_LOG)
  // A joiner's first connection ends with its ticket, so a peer counts as connected once it has told its status.
  const connected = new Map<string, string>()
  const onStatus = ({ peerId }: { peerId: string }): void => {
    const member = log.enabled && !connected.has(peerId) ? membership.member(peerId) : undefined
    if (member === undefined || network.link(peerId) === undefined) return
    connected.set(peerId, member.name)
    log.debug(`${member.name} is connected`, { peerId, role: member.role, cell: member.cell })
  }
  const onDisconnected = ({ peerId }: { peerId: string }): void => {
    const name = connected.get(peerId)
    if (connected.delete(peerId)) log.debug(`${name} is no longer connected`, { peerId })
  }
  const told = new Map<string, string>()
  const onChanged = (keys: readonly string[]): void => {
    for (const peerId of log.enabled ? keys.flatMap((key) => memberChangedBy(key) ?? []) : []) {
      const entry = peerId === membership.self.peerId ? undefined : membership.verifier.roster?.entry(peerId)
      if (entry === undefined || clock.now() - entry.since > RECENT_MS || told.get(peerId) === entry.status) continue
      if (told.size === MAX_REMEMBERED) told.clear()
      told.set(peerId, entry.status)
      log.debug(`${entry.name} ${CHANGES[entry.status]}`, { peerId, role: entry.role })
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
