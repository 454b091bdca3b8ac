import { CodedError } from '../../../protocols/shared/errors.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import { warning, type Finding } from '../../base/host/findings.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { serve, type Handler } from '../../base/http/serve.ts'
import { adoptWebSockets, secureWebSockets } from '../network/index.ts'
import type { ManagedCertificate } from './certificate.ts'
import { checkCertificate, checkHosts } from './checks.ts'
import { portOf, type HttpsConfig } from './config.ts'
import { isSecureAddress } from './feature.ts'
import { hostOf, isAmong, originOf } from './hosts.ts'
import { CertificateStore } from './certificate-store.ts'
import { Pages } from './pages.ts'
import { renewCertificates, showHttps, type HttpsDocument } from './routes.ts'
import { PublicServer } from './server.ts'
import type { Https, Site } from './types.ts'

const TEND_MS = 5000

export function create(node: NodeContext, config: HttpsConfig): RunningFeature<Https> {
  const url = config.url === undefined ? undefined : new URL(config.url)
  const ownCertificate = () => url && certificateStore.certificateFor(hostOf(url))
  const certificateStore: CertificateStore = new CertificateStore(() => {
    const certificate = ownCertificate()
    if (certificate !== undefined) server!.setDefault(certificate.identity)
    const forMesh =
      url === undefined ? certificateStore.all.find(({ name }) => name === 'api.tls')?.certificate : certificate
    if (forMesh !== undefined) secureWebSockets(node.network.libp2p, forMesh.identity)
  })
  const server = url && createServer(node, config, url, certificateStore)
  const own: Https['own'] = () => {
    const certificate = ownCertificate()
    const isValid = certificate?.covers(hostOf(url!)) && node.clock.system() < certificate.notAfter
    return isValid ? originOf(url!, node.membership.self.peerId) : undefined
  }
  const unused = checkListeners(node, config)
  observe(node, certificateStore)
  return {
    provides: {
      own,
      follow: async (section, paths) => void (await certificateStore.follow(section, paths)),
      addSite: (site) => addSite(server!, certificateStore, site),
    },
    async start() {
      for (const { message, remedy } of unused) node.log.forComponent('kairos:https').warn(message, { remedy })
      if (node.config.api.tls !== undefined) await certificateStore.follow('api.tls', node.config.api.tls)
      await certificateStore.start(node, config)
      if (url !== undefined) await certificateStore.cover([hostOf(url), config.api_host ?? []].flat())
      await server?.start()
    },
    stop: async () => void (await Promise.all([server?.stop(), certificateStore.stop()])),
    tasks:
      url && config.acme.directory !== undefined
        ? [{ name: 'renew certificates', everyMs: TEND_MS, run: (signal) => certificateStore.authority!.tend(signal) }]
        : [],
    handlers: handlersOf(node, url, certificateStore),
    answers: {
      async *https() {
        yield* [own()].filter(Boolean)
      },
    },
    status: () =>
      url === undefined
        ? []
        : [{ label: 'https', text: `${url.origin}${own() ? '' : ', without a valid certificate'}` }],
    checks: () => [
      ...certificateStore.all.map((kept) => checkCertificate(kept, node.clock.system())),
      ...checkHosts(certificateStore.hosts, certificateStore.all),
      ...unused,
    ],
  }
}

function createServer(
  node: NodeContext,
  config: HttpsConfig,
  url: URL,
  certificateStore: CertificateStore,
): PublicServer {
  const pages = new Pages(node)
  const requests = node.metrics.counter('kairos_https_requests_total', 'Requests for the public origin', ['status'])
  return new PublicServer({
    url,
    host: config.host,
    port: portOf(config),
    proofs: certificateStore.proofs,
    contextFor: (name) => certificateStore.certificateFor(name)?.context,
    pages: (incoming, outgoing) =>
      pages.handle(incoming, outgoing).then(() => requests.inc({ status: outgoing.statusCode })),
    webSocket: adoptWebSockets(node.network.libp2p),
    api: { host: config.api_host, accept: node.api.accept },
  })
}

async function addSite(server: PublicServer, certificateStore: CertificateStore, site: Site): Promise<void> {
  const taken = certificateStore.hosts.find((host) => isAmong(host, site.hosts))
  if (taken !== undefined)
    throw new CodedError(
      'E_CONFIG_INVALID',
      `published sites cannot share the host ${taken} with the node’s own pages`,
      {
        hint: 'give gateway.domain another name',
      },
    )
  server.sites.push(site)
  await certificateStore.cover(site.hosts)
}

/** Released versions accepted such an address without a certificate, so the node still starts with it. */
function checkListeners({ config: { network, api } }: NodeContext, { url }: HttpsConfig): Finding[] {
  const addresses = network.listen.filter(isSecureAddress)
  if (addresses.length === 0 || url !== undefined || api.tls !== undefined) return []
  const message = `${addresses.join(', ')} cannot speak TLS without a certificate, so the node tells nobody of it`
  return [warning('https', message, 'set https.url or api.tls, or remove the address from network.listen')]
}

function observe({ metrics, clock }: NodeContext, certificateStore: CertificateStore): void {
  const left = metrics.gauge(
    'kairos_https_certificate_remaining_seconds',
    'Time until a certificate expires; 0 if there is none',
    ['certificate'],
  )
  metrics.beforeScrape(() => {
    for (const { name, certificate } of certificateStore.all)
      left.set({ certificate: name }, Math.max(0, (certificate?.notAfter ?? 0) - clock.system()) / 1000)
  })
}

function handlersOf({ clock, api }: NodeContext, url: URL | undefined, certificateStore: CertificateStore): Handler[] {
  const show = (): HttpsDocument => ({
    url: url?.origin ?? null,
    certificates: certificateStore.all.map((kept) => rowOf(kept, clock.system())),
  })
  return [
    serve(showHttps, show),
    serve(renewCertificates, async ({ params }) => {
      if (certificateStore.authority === undefined)
        throw new CodedError('E_NO_HTTPS', 'this node gets no certificates from an authority', {
          hint: 'set https.url and https.acme, and restart the node; files that you replace are read again by themselves',
        })
      // An order goes on when its caller leaves, because the authority counts it anyway.
      await certificateStore.authority.renew(params.force, api.stopping)
      return show()
    }),
  ]
}

function rowOf(
  { name, source, hosts, certificate, nextOrderAt, problem }: ManagedCertificate,
  now: number,
): HttpsDocument['certificates'][0] {
  const iso = (ms: number | undefined): string | null => (ms === undefined ? null : new Date(ms).toISOString())
  return {
    name,
    source,
    hosts: [...hosts],
    expires: iso(certificate?.notAfter),
    nextOrder: iso(nextOrderAt === undefined ? undefined : Math.max(nextOrderAt, now)),
    problem: problem?.message ?? null,
    remedy: problem?.hint ?? null,
  }
}
