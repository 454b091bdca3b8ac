import { denied, invalid, unreachable } from '../../../base/host/error-kinds.ts'
import { defineFeature } from '../../../base/host/feature.ts'
import { both, EVERYBODY, served } from '../../../base/host/member-limit.ts'

/** Lets browsers reach a hidden node without a relay (docs/operate/network.md, "WebRTC"). */
export const webrtc = defineFeature({
  name: 'webrtc',
  errors: {
    E_WEBRTC_FAILED: unreachable('A WebRTC connection could not be opened, or has broken.'),
    E_WEBRTC_PROTOCOL: invalid('A peer violates the protocol of WebRTC connections.'),
    E_WEBRTC_REFUSED: denied('The node accepts no WebRTC offer or STUN request from this peer now.'),
  },
  config: () => import('./config.ts'),
  service: () => import('./service.ts'),
  limits: { streams: { '/kairos/webrtc/1.0.0': both(EVERYBODY), '/kairos/stun/1.0.0': served(EVERYBODY) } },
})
