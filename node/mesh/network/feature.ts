import { defineFeature } from '../../base/host/feature.ts'
import { ERRORS } from './errors.ts'
import { QUERIES } from './queries.ts'

/** The peers that a node is connected to. */
export const network = defineFeature({
  name: 'network',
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
  events: ['peer.connected', 'peer.disconnected', 'peer.refused', 'peer.banned'],
  eventRights: { 'peer.connected': { action: 'status.read' }, 'peer.disconnected': { action: 'status.read' } },
  queries: QUERIES,
  service: () => import('./handlers.ts'),
})
