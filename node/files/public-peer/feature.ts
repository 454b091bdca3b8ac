import { defineFeature } from '../../base/host/feature.ts'
import { ipfsConfigOf } from '../external-ipfs/index.ts'

/** A second libp2p identity that announces and serves the public pins to any IPFS node (docs/features/public-peer.md). */
export const publicPeer = defineFeature({
  name: 'public-peer',
  needs: ['gateway', 'names'],
  secretStores: ['public-peer'],
  service: () => import('./service.ts'),
  onDemand: { paths: [], isNeeded: ({ config }) => ipfsConfigOf(config).peer.listen.length > 0 },
})
