// Ends what this cell had with an operator that has gone. Its access has ended before, in former-operators.ts.
import { isPending } from '../../../../consensus/chain/governance.ts'
import { cidText } from '../../../../consensus/light/text.ts'
import { allFeatures } from '../../../base/host/catalog.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { Task } from '../../../base/host/task.ts'
import { hasLeftMesh } from '../peers.ts'

const RETRY_MS = 2000
const MAX_RETRY_MS = 60_000
/** A peer that has one of so many newest epochs has caught up. */
const RECENT_HEADS = 16

/** @returns a function that ends this */
export function watchPartners(node: NodeContext): () => Promise<void> {
  const { membership, network, chain } = node
  const { former, self } = membership
  const ended = node.store('ended-partnerships')
  const keyOf = ({ cell, height }: { cell: string; height: number }): string => `${cell}/${height}`
  const listDue = () => former.list().filter((one) => ended.getSync(keyOf(one)) === undefined)
  async function run(signal: AbortSignal): Promise<void> {
    const failures: unknown[] = []
    for (const one of listDue().filter(({ cell }) => hasLeftMesh(node, cell))) {
      const features = allFeatures().filter(({ roles }) => roles?.includes(self.role) ?? true)
      const endings = features.map(async (feature) => feature.onPartnerGone?.(node, one.cell, signal))
      // One feature that must wait for something holds up neither the other features nor the other cells.
      const failed = (await Promise.allSettled(endings)).find((ending) => ending.status === 'rejected')
      if (failed !== undefined) {
        failures.push(failed.reason)
        continue
      }
      await ended.put(keyOf(one), new Uint8Array())
      node.log.forComponent('kairos:members').info(`${one.cell} has left the mesh, so its shares and copies have ended`)
    }
    if (failures.length > 0) throw failures[0]
  }
  const isNeeded = (): boolean => listDue().some(({ cell }) => hasLeftMesh(node, cell))
  const spec = { name: 'end partnerships', everyMs: RETRY_MS, maxRetryMs: MAX_RETRY_MS, isNeeded, run }
  let task: Task | undefined
  const heads: string[] = []
  function onEpoch(): void {
    const { height, motions } = chain.state
    for (const peer of network.libp2p.getPeers())
      if (membership.admitted.mustReconnect(peer.toString())) network.libp2p.hangUp(peer).catch(() => undefined)
    // A node that leaves waits for the epoch from which its motion holds.
    const isSettled = !motions.some((one) => one.change.type === 'operator-remove' && isPending(one, height))
    if (isSettled && former.list().length > 0) heads.push(`${height}:${cidText(chain.head)}`)
    heads.splice(0, heads.length - RECENT_HEADS)
    if (isSettled && former.has(self.cell)) network.refreshStatus()
    if (!isNeeded()) return
    if (task === undefined) (task = new Task(spec, node.scheduler)).start()
    else task.resume(0)
  }
  // A former partner stays connected until it has the epoch that tells it so.
  function onStatus({ peerId }: { peerId: string }): void {
    if (!heads.includes(network.status(peerId)?.heads['mesh'] ?? '') || !membership.admitted.dismiss(peerId)) return
    for (const peer of network.libp2p.getPeers())
      if (peer.toString() === peerId) network.libp2p.hangUp(peer).catch(() => undefined)
  }
  network.events.on('status', onStatus)
  const end = chain.onFinal(onEpoch)
  onEpoch()
  return async () => {
    network.events.off('status', onStatus)
    end()
    await task?.stop()
  }
}
