import { isIP } from 'node:net'
import { command, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { bad, good, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { adoptWebSockets, loadPortMapping, secureWebSockets, tcpAddress } from '../../../mesh/network/index.ts'
import type { Certificate } from './certificate.ts'
import { CertificateStore } from './certificate-store.ts'
import { portOf, type HttpsConfig } from './config.ts'
import { hostOf, isAmong, originOf } from './hosts.ts'
import { Pages } from './pages.ts'
import { PublicServer } from './server.ts'
import type { PublicOrigin, Site } from './types.ts'

type Mapping = InstanceType<Awaited<ReturnType<typeof loadPortMapping>>['PortMapping']>

/** The metrics outlive a port. */
interface Counts {
  request(status: number): void
  order(result: string): void
}

/** The public port of one configuration, with its certificates and its port on the router. `https setup` replaces it. */
export class PublicPort {
  readonly config: HttpsConfig
  readonly url: URL | undefined
  readonly certificates = new CertificateStore(() => this.#useCertificates())
  readonly #node: NodeContext
  readonly #counts: Counts
  readonly #server: PublicServer | undefined
  readonly #asked = Promise.withResolvers<void>()
  #mapping: Mapping | undefined

  constructor(node: NodeContext, config: HttpsConfig, counts: Counts) {
    this.#counts = counts
    this.#node = node
    this.config = config
    if (config.url === undefined) return
    const pages = new Pages(node)
    this.url = new URL(config.url)
    this.#server = new PublicServer({
      url: this.url,
      host: config.host,
      port: portOf(config),
      proofs: this.certificates.proofs,
      contextFor: (name) => this.certificates.certificateFor(name)?.context,
      pages: (incoming, outgoing) => pages.handle(incoming, outgoing).then(() => counts.request(outgoing.statusCode)),
      webSocket: adoptWebSockets(node.network.libp2p),
      api: { host: config.api_host, accept: node.api.accept },
    })
  }

  get certificate(): Certificate | undefined {
    return this.url && this.certificates.certificateFor(hostOf(this.url))
  }

  own(): PublicOrigin | undefined {
    const { certificate, url } = this
    const isValid = certificate?.covers(hostOf(url!)) && this.#node.clock.system() < certificate.notAfter
    return isValid ? originOf(url!, this.#node.membership.self.peerId) : undefined
  }

  async start(): Promise<void> {
    const { config, url } = this
    await this.certificates.start(this.#node, config, this.#counts.order)
    if (url !== undefined) await this.certificates.cover([hostOf(url), config.api_host ?? []].flat())
    await this.#server?.start()
    if (url === undefined || config.upnp !== true) return this.#asked.resolve()
    const { PortMapping, LAN } = await loadPortMapping()
    this.#mapping = new PortMapping({
      logger: this.#node.log,
      externalPort: Number(url.port || 443),
      listening: () => LAN.hosts().map((host) => tcpAddress(host, portOf(config))),
      onMapped: () => this.#asked.resolve(),
    })
    await this.#mapping.start()
  }

  async stop(): Promise<void> {
    this.#asked.resolve()
    await Promise.all([this.#server?.stop(), this.certificates.stop(), this.#mapping?.stop()])
  }

  /** Resolves when the router has answered for the first time, or is not asked. */
  get asked(): Promise<void> {
    return this.#asked.promise
  }

  get isRefusedByRouter(): boolean {
    return this.#mapping?.isRefused === true
  }

  checkRouter(): Finding | undefined {
    const [check, state] = ['https router', this.#mapping?.state]
    if (state === undefined || state.state === 'searching') return undefined
    const [host, port] = [hostOf(this.url!), this.url!.port || 443]
    const byHand = `forward port ${port} to port ${portOf(this.config)} of this machine by hand`
    const remedy = this.isRefusedByRouter
      ? `give ${kairos('https setup')} another port, as NAME:PORT`
      : 'turn UPnP on in the router'
    if (state.state !== 'mapped')
      return bad(check, `port ${port} is not forwarded: ${state.reason}`, `${remedy}, or ${byHand}`)
    if (isIP(host) === 4 && !state.address.includes(`/${host}/`))
      return bad(
        check,
        `the router no longer has the address ${host}`,
        suggest`run ${command('https setup')}, best with a name`,
      )
    return good(check, `the router forwards its port ${port} to this node`)
  }

  async addSite(site: Site): Promise<void> {
    const taken = this.certificates.hosts.find((host) => isAmong(host, site.hosts))
    if (taken !== undefined)
      throw new CodedError(
        'E_CONFIG_INVALID',
        `published sites cannot share the host ${taken} with the node’s own pages`,
        {
          hint: 'give gateway.domain another name',
        },
      )
    this.#server!.sites.push(site)
    await this.certificates.cover(site.hosts)
  }

  #useCertificates(): void {
    const { certificate } = this
    if (certificate !== undefined) this.#server!.setDefault(certificate.identity)
    const forMesh = this.url ? certificate : this.certificates.all.find(({ name }) => name === 'api.tls')?.certificate
    if (forMesh !== undefined) secureWebSockets(this.#node.network.libp2p, forMesh.identity)
  }
}
