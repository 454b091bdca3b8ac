import { defineFeature } from '../../base/host/feature.ts'
import { both, EVERYBODY, NOBODY, served } from '../../base/host/member-limit.ts'
import { ERRORS } from './errors.ts'
import { QUERIES } from './queries.ts'

/** The peers that a node is connected to. */
export const network = defineFeature({
  name: 'network',
  rooms: ['mesh'],
  helpTopic: 'Members',
  verbLabels: { peer: { alias: 'peers' } },
  verbs: { peer: () => import('./cli.ts') },
  otherNames: {
    swarm: 'peers',
    'swarm peers': 'peers',
    'swarm connect': 'peer connect ADDRESS',
    'swarm addrs': 'id',
    ping: 'peer ping PEER',
    bootstrap: 'config get network.bootstrap',
    'bootstrap list': 'config get network.bootstrap',
    'bootstrap add': 'config set network.bootstrap ADDRESS',
  },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  routePaths: ['/api/v1/peers'],
  events: ['peer.connected', 'peer.disconnected', 'peer.refused', 'peer.banned'],
  eventRights: { 'peer.connected': { action: 'status.read' }, 'peer.disconnected': { action: 'status.read' } },
  queries: QUERIES,
  service: () => import('./handlers.ts'),
  limits: {
    actions: { 'libp2p.use': { takesPrefix: true } },
    streams: {
      '/kairos/pubsub/1.0.0': both(['libp2p.use']),
      '/ipfs/id/1.0.0': both(EVERYBODY),
      '/ipfs/id/push/1.0.0': both(EVERYBODY),
      '/ipfs/ping/1.0.0': both(EVERYBODY),
      '/libp2p/circuit/relay/0.2.0/hop': served(EVERYBODY),
      '/libp2p/circuit/relay/0.2.0/stop': { from: NOBODY, to: EVERYBODY },
      '/libp2p/dcutr': both(EVERYBODY),
      '/kairos/status/1.0.0': both(EVERYBODY),
      '/kairos/reach/1.0.0': both(EVERYBODY),
      // The rules for gossip topics and DHT messages decide on each message of these.
      '/meshsub/1.0.0': both(EVERYBODY),
      '/meshsub/1.1.0': both(EVERYBODY),
      '/meshsub/1.2.0': both(EVERYBODY),
      '/kairos/MESH/kad/1.0.0': served(EVERYBODY),
    },
  },
})
