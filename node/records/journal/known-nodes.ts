import type { NodeContext } from '../../base/host/node-context.ts'
import { clocks } from '../../sensing/clocks/index.ts'
import type { NodeSync } from './schemas.ts'

/** This many values keep a snapshot within the size of a block. */
export const MAX_NODES = 4096

/** Lists each T_sync that this node knows now. A node with a sensor has two, because its clock is compared as well. */
export function listKnownNodes(node: NodeContext): NodeSync[] {
  const [{ reports, signalName = null, tSync }, { self }] = [node.coherenceNow(), node.membership]
  const sensors = reports.flatMap(({ peerId, name, t, collapsed: isInStep, ageSeconds }): NodeSync[] => {
    const [value, ageMs] = [Math.min(1, Math.hypot(...t)), Math.round(1000 * ageSeconds)]
    return peerId === self.peerId
      ? []
      : [{ peerId, name, source: 'sensors', signal: signalName, value, isInStep, ageMs }]
  })
  const own = tSync?.source === 'sensors' ? [{ peerId: self.peerId, name: self.name, ...tSync, ageMs: 0 }] : []
  const service = node.ifRunning(clocks)
  // What this node knows only from others is no older than the last epoch.
  const epochAgeMs = Math.max(0, node.clock.now() - node.chain.state.time)
  const machines = (service?.rows() ?? []).flatMap(({ peerId, name, tSync: value, state }): NodeSync[] => {
    if (value === null || state === 'silent') return []
    const ageMs = Math.round(service?.ageMs(peerId) ?? epochAgeMs)
    return [{ peerId, name, source: 'clocks', signal: null, value, isInStep: state === 'in-step', ageMs }]
  })
  return [...own, ...sensors, ...machines].slice(0, MAX_NODES)
}
