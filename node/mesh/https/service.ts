import { CodedError } from '../../../protocols/shared/errors.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { CertificateFiles, type Identity } from '../../base/http/certificate-files.ts'
import { adoptWebSockets } from '../network/index.ts'
import { Certificate } from './certificate.ts'
import type { HttpsConfig } from './config.ts'
import { hostOf, originOf } from './hosts.ts'
import { Pages } from './pages.ts'
import { PublicServer } from './server.ts'
import type { Https } from './types.ts'

export function create(node: NodeContext, config: HttpsConfig): RunningFeature<Https> {
  if (config.url === undefined) return { provides: { own: () => undefined }, answers: { async *https() {} } }
  if (config.tls === undefined)
    throw new CodedError('E_CONFIG_INVALID', 'https.url needs a certificate', { hint: 'set https.tls' })
  const url = new URL(config.url)
  const files = new CertificateFiles('https.tls', config.tls)
  const pages = new Pages(node)
  let certificate: Certificate | undefined
  const server = new PublicServer({
    url,
    host: config.host,
    port: config.port ?? Number(url.port || 443),
    contextFor: () => certificate?.context,
    pages: (incoming, outgoing) => pages.handle(incoming, outgoing),
    webSocket: adoptWebSockets(node.network.libp2p),
  })
  const use = (identity: Identity): void => {
    certificate = new Certificate(identity)
    server.setDefault(identity)
  }
  const own: Https['own'] = () =>
    certificate?.covers(hostOf(url)) && node.clock.now() < certificate.notAfter
      ? originOf(url, node.membership.self.peerId)
      : undefined
  return {
    provides: { own },
    async start() {
      use(await files.read())
      files.watch(use)
      await server.start()
    },
    async stop() {
      files.stop()
      await server.stop()
    },
    answers: {
      async *https() {
        yield* [own()].filter(Boolean)
      },
    },
  }
}
