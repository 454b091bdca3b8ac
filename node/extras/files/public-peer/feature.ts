import { defineFeature } from '../../../base/host/feature.ts'

/** A second libp2p identity that announces and serves the public pins to any IPFS node (docs/extras/public-peer.md). */
export const publicPeer = defineFeature({
  name: 'public-peer',
  needs: ['gateway', 'names'],
  secretStores: ['public-peer'],
  service: () => import('./service.ts'),
  onDemand: {
    paths: [],
    async isNeeded({ config }) {
      const { ipfsConfigOf } = await import('../ipfs/index.ts')
      return ipfsConfigOf(config).peer.listen.length > 0
    },
  },
})
