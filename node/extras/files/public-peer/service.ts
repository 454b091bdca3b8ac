import { generateKeyPair, privateKeyFromProtobuf, privateKeyToProtobuf } from '@libp2p/crypto/keys'
import type { PrivateKey } from '@libp2p/interface'
import { kairos } from '../../../../protocols/shared/advice.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { bad, good, warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import { ipfsConfigOf } from '../ipfs/index.ts'
import { gateway, type Announcement } from '../gateway/index.ts'
import { names } from '../../../files/names/index.ts'
import { Announcer, type Subject } from './announcer.ts'
import { serveBitswap } from './bitswap.ts'
import { ConnectionLimits } from './connections.ts'
import { DhtClient, type Obstacle } from './dht.ts'
import { Ledger } from './ledger.ts'
import { createPeer } from './peer.ts'
import { Provider } from './provider.ts'
import { subjectsOf } from './subjects.ts'

const CHECK = 'public peer'
const NO_BOOTSTRAP: Obstacle = {
  problem: 'ipfs.peer.bootstrap is empty',
  remedy: 'set ipfs.peer.bootstrap to the peers of a DHT; until then, only nodes that dial this peer can fetch from it',
}

export async function create(node: NodeContext): Promise<RunningFeature> {
  if (node.cellState === undefined)
    return { checks: () => [warning(CHECK, 'only full nodes know which pins are public', 'run it on a full node')] }
  const config = ipfsConfigOf(node.config).peer
  const published = (await node.load(gateway)).published()
  const peer = await createPeer(config, await keptKey(node.store('public-peer')))
  const { libp2p } = peer
  const connections = new ConnectionLimits(libp2p, config.max_connections)
  const dht: DhtClient | undefined = peer.dht && new DhtClient(libp2p, peer.dht, config, () => lookups.inc())
  const ledger = new Ledger(node.store('public-announced'), config.max_announced_blocks)
  const provider = dht && new Provider({ published, dht, ledger, now: node.clock.now })
  const announcer = new Announcer()
  const subjects = (): Subject[] =>
    dht === undefined ? [] : subjectsOf({ published, dht, names: node.use(names).ipns, now: node.clock.now })
  const obstacle = (): Obstacle | undefined => (dht === undefined ? NO_BOOTSTRAP : dht.obstacle)
  const explain = (state: Announcement): Announcement => ({ ...state, problem: obstacle()?.problem ?? state.problem })
  const describePin = (cid: string): Announcement => explain(provider?.describe(cid) ?? { peers: 0, problem: null })
  const states = (): Named[] => [
    ...subjects().map(({ name }) => ({ name, ...explain(announcer.stateOf(name)) })),
    ...(dht === undefined ? [] : [...published.index().list()])
      .filter(({ blocks }) => blocks > 0)
      .map(({ root }) => ({ name: root.cid, ...describePin(root.cid) })),
  ]
  published.reportWith(describePin)
  const { sent, refused, lookups } = observe(node, states, () => libp2p.getConnections().length)
  await serveBitswap(libp2p, {
    published,
    bytesPerSecond: config.upload_rate_bytes,
    onSent(connection, bytes) {
      connections.noteUse(connection)
      sent.inc(bytes)
    },
    onRefused: () => refused.inc(),
  })
  const address = (): string => String(libp2p.getMultiaddrs()[0] ?? libp2p.peerId)
  const canSend = (): boolean => obstacle() === undefined && dht!.servers > 0
  const announcing = dht && [
    { name: 'public peer: bootstrap', everyMs: 5000, run: (signal: AbortSignal) => dht.connect(signal) },
    { name: 'public peer: announce', everyMs: 2000, run: () => announcer.update(subjects(), canSend()) },
    {
      name: 'public peer: provide',
      everyMs: 2000,
      run: (signal: AbortSignal) => canSend() && provider!.update(signal),
    },
  ]
  return {
    start: peer.start,
    stop: async () => void (await Promise.all([announcer.stop(), provider?.stop(), libp2p.stop()])),
    tasks: [{ name: 'public peer: forget peers', everyMs: 60_000, run: peer.sweep }, ...(announcing ?? [])],
    status: () => [{ label: CHECK, text: address() }],
    checks: () => [check(address(), obstacle(), states(), connections.accepted)],
  }
}

/** The key is random, so that nothing links the public peer's id to the node's identity in the mesh. */
async function keptKey(store: Sublevel): Promise<PrivateKey> {
  const kept = await store.get('key')
  if (kept !== undefined) return privateKeyFromProtobuf(kept)
  const key = await generateKeyPair('Ed25519')
  await store.put('key', privateKeyToProtobuf(key))
  return key
}

type Named = Announcement & { name: string }

const isAnnounced = ({ peers, problem, waiting }: Announcement): boolean => peers > 0 && problem === null && !waiting

function observe({ metrics }: NodeContext, states: () => Named[], connections: () => number) {
  const open = metrics.gauge('kairos_public_peer_connections_count', 'Connections of the public peer')
  const waiting = metrics.gauge('kairos_public_peer_unannounced_entries', 'Public roots and names that wait or fail')
  metrics.beforeScrape(() => {
    open.set(connections())
    waiting.set(states().filter((state) => !isAnnounced(state)).length)
  })
  return {
    sent: metrics.counter('kairos_public_peer_sent_bytes_total', 'Bytes of the blocks that the public peer sent'),
    lookups: metrics.counter('kairos_public_peer_lookups_total', 'Lookups in the DHT for announcements'),
    refused: metrics.counter('kairos_public_peer_refused_total', 'Requests for blocks that are not public'),
  }
}

function check(address: string, obstacle: Obstacle | undefined, states: Named[], visits: number): Finding {
  if (obstacle !== undefined) {
    const finding = obstacle === NO_BOOTSTRAP ? warning : bad
    return finding(CHECK, `${address} announces nothing: ${obstacle.problem}`, obstacle.remedy)
  }
  const announced = states.filter(isAnnounced).length
  const summary = `${address} has announced ${announced} of ${states.length} public roots and names`
  const failed = states.find(({ problem }) => problem !== null)
  const partial = states.find(({ omitted }) => omitted !== undefined)
  if (failed === undefined && partial !== undefined)
    return warning(
      CHECK,
      `${summary}; the limit leaves out ${partial.omitted} of the blocks of ${partial.name}`,
      'raise ipfs.peer.max_announced_blocks; until then, only nodes that are connected to this peer find those blocks',
    )
  if (failed === undefined)
    return good(CHECK, visits > 0 ? summary : `${summary}; no peer has dialled it yet, so its port may be closed`)
  const remedy = `it is tried again; if that keeps failing, check ipfs.peer.announce and ${kairos('gateway ls')}`
  return (announced === 0 && !states.some(({ peers, waiting }) => peers > 0 && waiting) ? bad : warning)(
    CHECK,
    `${summary}; ${failed.name}: ${failed.problem}`,
    remedy,
  )
}
