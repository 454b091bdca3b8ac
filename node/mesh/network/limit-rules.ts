// What a limited member needs for each protocol, gossip topic, DHT message and query. Anything not listed is refused.
import { oscillatorsCodec } from '../../../protocols/oscillators/index.ts'
import { signalsCodec } from '../../../protocols/signals/index.ts'
import { frameCodec } from '../../../protocols/topics/index.ts'
import { EVERYBODY, NOBODY, SIGNAL_WRITERS, type Need } from '../../base/host/member-limit.ts'

interface StreamRule {
  /** For a stream that the limited member opens. */
  from: Need
  /** For a stream that another node opens to it. */
  to: Need
}

const both = (need: Need): StreamRule => ({ from: need, to: need })
const KEYS = ['kv.read', 'kv.write']
const MODELS = ['model.use', 'model.read']
const NOTIFIED = ['folder.sync', 'alert.read']
const READINGS = ['readings.read', 'signal.keep']
const REGISTERS = ['reg.read', 'reg.write']

const STREAM_RULES = new Map<string, StreamRule>([
  // Every member stays connected, keeps time and follows the chain, which tells it of revocations.
  ['/ipfs/id/1.0.0', both(EVERYBODY)],
  ['/ipfs/id/push/1.0.0', both(EVERYBODY)],
  ['/ipfs/ping/1.0.0', both(EVERYBODY)],
  ['/libp2p/circuit/relay/0.2.0/hop', { from: EVERYBODY, to: NOBODY }],
  ['/libp2p/circuit/relay/0.2.0/stop', { from: NOBODY, to: EVERYBODY }],
  ['/libp2p/dcutr', both(EVERYBODY)],
  ['/kairos/status/1.0.0', both(EVERYBODY)],
  ['/kairos/reach/1.0.0', both(EVERYBODY)],
  ['/kairos/webrtc/1.0.0', both(EVERYBODY)],
  ['/kairos/stun/1.0.0', { from: EVERYBODY, to: NOBODY }],
  ['/kairos/time/1.0.0', both(EVERYBODY)],
  ['/kairos/sync/1.0.0', both(EVERYBODY)],
  ['/kairos/sync/1.1.0', both(EVERYBODY)],
  ['/kairos/sync/1.2.0', both(EVERYBODY)],
  ['/kairos/sync/1.3.0', both(EVERYBODY)],
  ['/kairos/recovery/1.0.0', both(EVERYBODY)],
  ['/kairos/inclusion/1.0.0', { from: EVERYBODY, to: NOBODY }],
  // The tables below decide on each message.
  ['/meshsub/1.0.0', both(EVERYBODY)],
  ['/meshsub/1.1.0', both(EVERYBODY)],
  ['/meshsub/1.2.0', both(EVERYBODY)],
  ['/kairos/MESH/kad/1.0.0', { from: EVERYBODY, to: NOBODY }],
  ['/kairos/query/1.0.0', both(EVERYBODY)],
  // The handlers of these check each request as well.
  ['/kairos/blocks/1.0.0', both(['content.read', 'content.add', 'folder.sync'])],
  ['/kairos/folders/1.0.0', { from: ['folder.sync'], to: NOBODY }],
  ['/kairos/names/1.0.0', { from: ['name.set'], to: NOBODY }],
  ['/kairos/pins/1.0.0', { from: ['pin.read', 'pin.write'], to: NOBODY }],
  ['/kairos/push/1.0.0', { from: NOTIFIED, to: NOBODY }],
  ['/kairos/kv/1.0.0', { from: KEYS, to: NOBODY }],
  ['/kairos/models/1.0.0', { from: MODELS, to: NOBODY }],
  ['/kairos/readings/1.0.0', { from: READINGS, to: ['signal.keep'] }],
  // These rights have no prefix, so the stream is all that is checked.
  ['/ipfs/bitswap/1.2.0', both(['content.read'])],
  ['/kairos/copies/1.0.0', { from: ['content.read', 'folder.sync', 'pin.write', 'signal.keep'], to: NOBODY }],
  ['/kairos/phases/1.0.0', { from: SIGNAL_WRITERS, to: NOBODY }],
  ['/kairos/tally/1.0.0', { from: ['tally.add'], to: NOBODY }],
  ['/kairos/journal/1.0.0', { from: ['journal.read'], to: EVERYBODY }],
  // A node that pulls from a replica takes over its writes.
  ['/kairos/registers/1.0.0', { from: REGISTERS, to: ['reg.write'] }],
  ['/kairos/agents/1.0.0', both(NOBODY)],
  ['/kairos/audit/1.0.0', both(NOBODY)],
  ['/kairos/bft/1.0.0', both(NOBODY)],
  ['/kairos/guest/1.0.0', both(NOBODY)],
  ['/kairos/host/1.0.0', both(NOBODY)],
  ['/kairos/jobs/1.0.0', both(NOBODY)],
  ['/kairos/learn/1.0.0', both(NOBODY)],
  ['/kairos/links/1.0.0', both(NOBODY)],
  ['/kairos/raft/1.0.0', both(NOBODY)],
])

export function streamRule(protocol: string, meshId: string): StreamRule | undefined {
  return STREAM_RULES.get(protocol.replace(meshId, 'MESH'))
}

interface TopicRule {
  hear: Need
  publish: Need
  /** Returns the names in a message, which the prefixes of its author must cover. It throws for a malformed message. */
  namesIn?(data: Uint8Array): string[]
}

/** The signal `default` comes from the configuration, so it needs no prefix. */
function signalsIn(data: Uint8Array): string[] {
  return signalsCodec.decode(data).signals.flatMap(({ name }) => (name === 'default' ? [] : name))
}

/** By the part of a topic's name that comes before the mesh id. */
const TOPIC_RULES = new Map<string, TopicRule>([
  // Only a site may ask for epochs. It could start them by changing its signal anyway.
  ['/kairos/pace/1/', { hear: EVERYBODY, publish: SIGNAL_WRITERS }],
  // Every member finds the reports and summaries in the chain anyway.
  ['/kairos/phase/1/', { hear: EVERYBODY, publish: SIGNAL_WRITERS }],
  ['/kairos/summary/1/', { hear: EVERYBODY, publish: NOBODY }],
  ['/kairos/cell-reports/1/', { hear: NOBODY, publish: SIGNAL_WRITERS }],
  ['/kairos/cell-signing/1/', { hear: NOBODY, publish: NOBODY }],
  ['/kairos/registers/1/', { hear: REGISTERS, publish: ['reg.write'] }],
  ['/kairos/signals/1/', { hear: ['signal.read'], publish: SIGNAL_WRITERS, namesIn: signalsIn }],
  [
    '/kairos/oscillators/1/',
    {
      hear: ['signal.read'],
      publish: SIGNAL_WRITERS,
      namesIn: (data) => oscillatorsCodec.decode(data).oscillators.map(({ name }) => name),
    },
  ],
  ['/kairos/cell-signals/1/', { hear: NOBODY, publish: SIGNAL_WRITERS, namesIn: signalsIn }],
  [
    '/kairos/topics/1/',
    {
      hear: ['topic.sub'],
      publish: ['topic.pub'],
      namesIn: (data) => frameCodec.decode(data).map(([subject]) => subject),
    },
  ],
])

export function topicRule(topic: string, meshId: string): TopicRule | undefined {
  return TOPIC_RULES.get(topic.split(meshId, 1)[0]!)
}

export const DHT_RULES: Readonly<Record<string, Need>> = {
  PING: EVERYBODY,
  FIND_NODE: EVERYBODY,
  GET_PROVIDERS: ['content.read'],
  ADD_PROVIDER: ['content.add'],
  GET_VALUE: ['name.read'],
  PUT_VALUE: NOBODY,
}

export const QUERY_RULES: Readonly<Record<string, Need>> = {
  // A node needs these to check the certificates of its peers and the tokens of its callers.
  issuers: EVERYBODY,
  revocations: EVERYBODY,
  roster: EVERYBODY,
  tokens: EVERYBODY,
  // Every light node of a large mesh visits witnesses.
  witnesses: EVERYBODY,
  agents: ['agent.read'],
  alerts: ['alert.read'],
  attest: ['status.read'],
  backlog: READINGS,
  coherence: ['coherence.read'],
  epochs: ['chain.read'],
  etcd: KEYS,
  hosting: NOBODY,
  https: ['folder.sync'],
  'hosted-folders': NOBODY,
  folders: ['folder.sync'],
  jobs: ['job.read'],
  journal: ['journal.read'],
  kv: KEYS,
  learn: ['learn.read'],
  models: MODELS,
  names: ['name.read'],
  outside: ['content.read'],
  peers: ['status.read'],
  pins: ['pin.read'],
  practice: NOBODY,
  push: NOTIFIED,
  readings: ['readings.read'],
  requests: NOBODY,
  schemas: REGISTERS,
  stable: ['status.read'],
  update: ['status.read'],
  status: ['status.read'],
  tally: ['tally.add'],
  witness: ['journal.read'],
}
