import { defineFeature } from '../../../base/host/feature.ts'
import type { Secure } from '../../../base/http/first-bytes.ts'
import type { EtcdConfig } from './config.ts'

/** TLS with a server certificate from the cell's own authority. */
export interface CellTls {
  secure: Secure
}

const PATHS = ['/v3/', '/version$', '/health$']

/**
 * Serves the keys of the cell in etcd's gRPC protocol and its JSON gateway (docs/extras/etcd.md). The first HTTP/2 connection
 * or TLS handshake loads it too.
 */
export const etcd = defineFeature<CellTls>({
  name: 'etcd',
  needs: ['kv', 'tokens'],
  roles: ['full', 'light'],
  config: () => import('./config.ts'),
  routes: () => import('./routes.ts'),
  queries: { etcd: { need: ['kv.read', 'kv.write'], columns: [['ADDRESS', 0, (row) => row.at('url').text()]] } },
  service: () => import('./service.ts'),
  onDemand: { paths: PATHS, openPaths: PATHS, isNeeded: (_, config: EtcdConfig) => config.port !== undefined },
  takesOver: 'http2',
})
