import type { PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { cidText } from '../../../consensus/light/text.ts'
import type { Verdict } from '../../../protocols/shared/verdict.ts'
import { announcedHeads } from '../../mesh/cell/command-versions.ts'
import { earlySleepHeads } from '../../mesh/cell/members/sleep-mark.ts'
import { version } from '../../base/host/version.ts'
import { loadNameReaders } from '../../mesh/network/limit-rules.ts'
import { createNetwork } from '../../mesh/network/network.ts'
import { Refusals } from '../../mesh/network/peers/refusals.ts'
import { networkConfig } from '../../mesh/network/settings.ts'
import type { Network } from '../../mesh/network/types.ts'
import { gossipCounter } from '../../ops/status/metrics.ts'
import { LevelDatastore } from '../../base/storage/datastore.ts'
import { sequenceOf } from '../../mesh/time/sequence.ts'
import { isPrivateRoot } from '../../files/pins/marks/grants.ts'
import type { Runtime } from './runtime.ts'
import type { Stored } from './storage.ts'

/** The penalty for one violation of a protocol. A peer is banned at 80 points. */
const VIOLATION_POINTS = 20

export interface Connected {
  network: Network
  refusals: Refusals
  judge: (peer: PeerId, verdict: Verdict) => void
  hangUp: (peerId: string) => void
}

/** Starts libp2p with the gossip topics and DHT namespaces that the features declare. */
export async function startNetwork(runtime: Runtime, stored: Stored): Promise<Connected> {
  const { events, metrics, log, features, late } = runtime
  const { database, membership, privateKey } = stored
  const beforeCell = earlySleepHeads(runtime.paths)
  await loadNameReaders()
  const network = await runtime.life.start('network', async () =>
    createNetwork({
      privateKey,
      membership,
      datastore: new LevelDatastore(database.sublevel('libp2p')),
      store: database.sublevel('network'),
      role: membership.self.role,
      config: networkConfig(runtime.config),
      dhtNamespaces: await features.dhtNamespaces(),
      topics: features.gossipTopics(membership.self.role, membership.meshId, membership.self.cell),
      now: stored.clock.system,
      latest: stored.clock.latest,
      nextSequence: sequenceOf(stored.clock),
      heads: () => ({
        ...headsOf(runtime),
        ...(late.cell ? membership.names.heads(membership.self.cell) : beforeCell),
        ...membership.verifier.held.heads(),
        ...(stored.clock.isUnconfirmed && { clock: stored.clock.jumpMs > 0 ? 'ahead' : 'behind' }),
      }),
      // Until the block store is open, no provider record is dropped.
      holds: async (root) =>
        !(late.cell && isPrivateRoot(late.cell.state.tree, root)) &&
        ((await late.content?.has(root).catch(() => true)) ?? true),
      started: runtime.started.promise,
      onVerdict: gossipCounter(metrics),
      logger: log,
      scheduler: runtime.scheduler,
      userAgent: `kairos/${version().version}`,
      version: version().version,
    }),
  )
  const hangUp = (peerId: string): void => void network.libp2p.hangUp(peerIdFromString(peerId)).catch(() => undefined)
  const judge = (peer: PeerId, { kind }: Verdict): void => {
    if (kind === 'reject') network.penalise(peer.toString(), VIOLATION_POINTS)
  }
  for (const type of ['connected', 'disconnected', 'banned'] as const) {
    network.events.on(type, (data: { peerId: string }) => events.publish(`peer.${type}`, { ...data }))
  }
  network.events.on('banned', ({ peerId, until, score }) =>
    log.forComponent('kairos:network').warn('a peer is banned for floods or violations of a protocol', {
      peerId,
      until: new Date(until).toISOString(),
      score: Math.round(score),
    }),
  )
  const refusals = new Refusals({ metrics, events, log: log.forComponent('kairos:refusals') })
  membership.addEventListener('refused', ({ detail }) => refusals.add(detail))
  network.events.on('refused', (refusal) => refusals.add(refusal))
  network.events.on('connected', ({ peerId }) => refusals.forget(peerId))
  membership.addEventListener('revoked', ({ detail }) => {
    // Nothing else names the node any more, and the journal's readers need to know who it was.
    const name = membership.certifiedNameOf(detail.peerId)
    events.publish('peer.revoked', { ...detail, ...(name && { name }) })
    hangUp(detail.peerId)
  })
  return { network, refusals, judge, hangUp }
}

/** How far this node's cell and chain have come. The status protocol tells this to peers. */
function headsOf({ commands, late: { cell, chain } }: Runtime): Record<string, string> {
  return {
    ...announcedHeads(commands),
    ...cell?.heads(),
    ...(chain === undefined ? {} : { mesh: `${chain.state.height}:${cidText(chain.head)}` }),
  }
}
