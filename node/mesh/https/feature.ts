import { defineFeature } from '../../base/host/feature.ts'
import { ERRORS } from './errors.ts'
import type { Https } from './types.ts'

/** The public port, which serves phones, file links and the mesh's WebSocket, and the certificates of all ports. */
export const https = defineFeature<Https>({
  name: 'https',
  errors: ERRORS,
  config: () => import('./config.ts'),
  queries: {
    https: {
      columns: [
        ['ORIGIN', 32, (row) => row.at('origin').text()],
        ['WEBSOCKET', 0, (row) => row.at('address').text()],
      ],
    },
  },
  service: () => import('./service.ts'),
  onDemand: { paths: [], isNeeded: (_, config) => config.url !== undefined },
})
