import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { Identity } from '../../../base/http/certificate-files.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { ScheduledTasks } from '../../../base/host/scheduler.ts'
import { serve, type Handler } from '../../../base/http/serve.ts'
import type { ManagedCertificate } from './certificate.ts'
import { checkCertificate, checkHosts } from './checks.ts'
import type { HttpsConfig } from './config.ts'
import { isSecureAddress } from './feature.ts'
import { requireOrigin } from './origins.ts'
import { PublicPort } from './public-port.ts'
import { renewCertificates, setUpHttps, showCellOrigin, showHttps, type HttpsDocument } from './routes.ts'
import type { Https } from './types.ts'

const TEND_MS = 5000

/** Holds the node's current public port. */
class Ports {
  current: PublicPort
  /** Other changes wait for a setup. */
  readonly turn = new Semaphore(1)
  readonly #node: NodeContext
  readonly #create: (config: HttpsConfig) => PublicPort
  /** The certificates of the node's other ports. */
  readonly #followed = new Map<string, Identity>()
  #tasks: ScheduledTasks | undefined

  constructor(node: NodeContext, config: HttpsConfig) {
    const requests = node.metrics.counter('kairos_https_requests_total', 'Requests for the public origin', ['status'])
    const orders = node.metrics.counter('kairos_https_orders_total', 'Orders of certificates', ['result'])
    const counts = {
      request: (status: number) => requests.inc({ status }),
      order: (result: string) => orders.inc({ result }),
    }
    this.#node = node
    this.#create = (given) => new PublicPort(node, given, counts)
    this.current = this.#create(config)
    if (node.config.api.tls !== undefined) this.#followed.set('api.tls', node.config.api.tls)
  }

  async follow(section: string, paths: Identity): Promise<void> {
    await this.current.certificates.follow(section, paths)
    this.#followed.set(section, paths)
  }

  /** @param prepare - runs when the port is open, and before anything is ordered in the background */
  async start(prepare?: (port: PublicPort) => Promise<void>): Promise<void> {
    const port = this.current
    for (const [section, paths] of this.#followed) await port.certificates.follow(section, paths)
    await port.start()
    await prepare?.(port)
    const { authority } = port.certificates
    const run = (signal: AbortSignal) => port.asked.then(() => authority!.tend(signal))
    if (authority) this.#tasks = this.#node.scheduler.schedule([{ name: 'renew certificates', everyMs: TEND_MS, run }])
  }

  async stop(): Promise<void> {
    await Promise.all([this.#tasks?.stop(), this.current.stop()])
  }

  /** Opens another port in place of the current one, which comes back if `prepare` fails. */
  async replace(config: HttpsConfig, prepare?: (port: PublicPort) => Promise<void>): Promise<void> {
    const before = this.current.config
    await this.stop()
    this.current = this.#create(config)
    await this.start(prepare).catch(async (error: unknown) => {
      if (prepare !== undefined) await this.replace(before)
      throw error
    })
  }
}

export function create(node: NodeContext, config: HttpsConfig): RunningFeature<Https> {
  const ports = new Ports(node, config)
  const own = () => ports.current.own()
  const unused = () => checkListeners(node, ports.current.config)
  observe(node, ports)
  return {
    provides: {
      own,
      follow: (section, paths) => ports.follow(section, paths),
      addSite: (site) => ports.current.addSite(site),
    },
    async start() {
      for (const { message, remedy } of unused()) node.log.forComponent('kairos:https').warn(message, { remedy })
      await ports.start()
    },
    stop: () => ports.turn.run(() => ports.stop()),
    handlers: handlersOf(node, ports),
    answers: {
      async *https() {
        yield* [own()].filter(Boolean)
      },
    },
    status() {
      const { url } = ports.current
      return url ? [{ label: 'https', text: `${url.origin}${own() ? '' : ', without a valid certificate'}` }] : []
    },
    checks() {
      const [{ all, hosts }, router] = [ports.current.certificates, ports.current.checkRouter()]
      const certificates = all.map((kept) => checkCertificate(kept, node.clock.system()))
      return [...certificates, ...checkHosts(hosts, all), ...(router ? [router] : []), ...unused()]
    },
  }
}

/** A stored configuration may have such an address without a certificate, so the node starts with it. */
function checkListeners({ config: { network, api } }: NodeContext, { url }: HttpsConfig): Finding[] {
  const addresses = network.listen.filter(isSecureAddress)
  if (addresses.length === 0 || url !== undefined || api.tls !== undefined) return []
  const message = `${addresses.join(', ')} cannot speak TLS without a certificate, so the node does not announce it`
  return [warning('https', message, 'set https.url or api.tls, or remove the address from network.listen')]
}

function observe({ metrics, clock }: NodeContext, ports: Ports): void {
  const left = metrics.gauge(
    'kairos_https_certificate_remaining_seconds',
    'Time until a certificate expires; 0 if there is none',
    ['certificate'],
  )
  metrics.beforeScrape(() => {
    for (const { name, certificate } of ports.current.certificates.all)
      left.set({ certificate: name }, Math.max(0, (certificate?.notAfter ?? 0) - clock.system()) / 1000)
  })
}

function handlersOf(node: NodeContext, ports: Ports): Handler[] {
  const { clock, api } = node
  const show = (): HttpsDocument => ({
    url: ports.current.url?.origin ?? null,
    certificates: ports.current.certificates.all.map((kept) => rowOf(kept, clock.system())),
  })
  return [
    serve(showHttps, show),
    serve(showCellOrigin, async ({ signal }) => ({ origin: (await requireOrigin(node, signal)).origin })),
    serve(renewCertificates, async ({ params }) => {
      const { authority } = await ports.turn.run(async () => ports.current.certificates)
      if (authority === undefined)
        throw new CodedError('E_NO_HTTPS', 'this node is not set up to get certificates from an authority', {
          hint: `run ${kairos('https setup')}; if you use certificate files of your own, the node rereads them when you replace them`,
        })
      // An order goes on when its caller leaves, because the authority counts it anyway.
      await authority.renew(params.force, api.stopping)
      return show()
    }),
    serve(setUpHttps, async ({ params }) => {
      const { setUp } = await import('./setup.ts')
      return ports.turn.run(() => setUp(node, ports, params), api.stopping)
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
