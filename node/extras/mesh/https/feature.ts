import { defineFeature } from '../../../base/host/feature.ts'
import { ERRORS } from './errors.ts'
import type { Https } from './types.ts'
import { checkHttps } from './check-config.ts'

export const isSecureAddress = (address: string): boolean => /\/(wss|tls(\/sni\/[^/]+)?\/ws)(\/|$)/.test(address)

/** The public port, which serves phones, file links and the mesh's WebSocket, and the certificates of all ports. */
export const https = defineFeature<Https>({
  name: 'https',
  secretStores: ['https'],
  helpTopic: 'Upkeep',
  verbs: { https: () => import('./cli.ts') },
  setUpForPhone: () => import('./cli-setup.ts'),
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  config: () => import('./config.ts'),
  queries: {
    https: {
      need: ['folder.sync'],
      columns: [
        ['ORIGIN', 32, (row) => row.at('origin').text()],
        ['WEBSOCKET', 0, (row) => row.at('address').text()],
      ],
    },
  },
  service: () => import('./service.ts'),
  onDemand: {
    paths: ['/api/v1/https'],
    isNeeded: ({ config: { api, network } }, { url }) =>
      (url ?? api.tls) !== undefined || network.listen.some(isSecureAddress),
  },
  checkConfig: checkHttps,
})
