// `https setup`: finds the address, opens the port, gets the certificate, and saves the settings once all has worked.
import { generateKeyPairSync } from 'node:crypto'
import { lookup } from 'node:dns/promises'
import { once } from 'node:events'
import { createServer, isIP } from 'node:net'
import { connect } from 'node:tls'
import { multiaddr } from '@multiformats/multiaddr'
import { elsewhere, hintOf, kairos, suggest, type Advice } from '../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf, messageOf, isCase } from '../../../../protocols/shared/errors.ts'
import { readUpTo } from '../../../../protocols/shared/read-bytes.ts'
import { loadConfig, writeConfig } from '../../../base/config/node-config.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { reasonOf, sendRequest } from '../../../base/http/outgoing.ts'
import type { DocumentOf, ParamsOf } from '../../../base/http/route.ts'
import { hostOf as hostIn, isRelayed, loadPortMapping, scopeOfHost, tcpAddress } from '../../../mesh/network/index.ts'
import { AcmeClient } from './acme/client.ts'
import { Refusal, Unreached } from './acme/problems.ts'
import { originSchema, portOf, type HttpsConfig } from './config.ts'
import { hostOf } from './hosts.ts'
import type { PublicPort } from './public-port.ts'
import type { setUpHttps } from './routes.ts'

const LETS_ENCRYPT = 'https://acme-v02.api.letsencrypt.org/directory'
const ASK_MS = 10_000
const FORWARDED_PORTS = [8443, 8444, 8445]
const WAYS_OUT =
  'If nothing can reach your home, as behind a provider’s shared address, let a small rented server join the cell and set HTTPS up there (docs/extras/https.md has the steps), or ask your provider for a public IPv4 address'
const BY_DNS =
  'an authority connects only to port 443, so forward that port by hand, or set https.acme.challenge to dns-01, which also works with a high port (docs/extras/https.md)'

type Request = ParamsOf<typeof setUpHttps>
interface Ports {
  current: PublicPort
  replace(config: HttpsConfig, prepare: (port: PublicPort) => Promise<void>): Promise<void>
}

const refusal = (message: string, hint: string | Advice): CodedError => new CodedError('E_NO_HTTPS', message, { hint })
const isPublic = (host: string): boolean => isIP(host) === 4 && scopeOfHost(host) === 'internet'

export async function setUp(node: NodeContext, ports: Ports, request: Request): Promise<DocumentOf<typeof setUpHttps>> {
  const { current } = ports
  const config = await withSaved(node, current.config)
  const { directory = config.acme.directory ?? LETS_ENCRYPT } = request
  const own = (await loadPortMapping()).LAN.hosts()
  const hasNoRouter = own.some(isPublic) && !own.some((host) => scopeOfHost(host) === 'lan')
  const upnp = !hasNoRouter && (request.upnp ?? config.upnp === true)
  requireFit(node, config)
  const steps: string[] = []
  const url = await chooseUrl(node, URL.parse(config.url ?? ''), { ...request, upnp, directory }, steps)
  if (current.own() !== undefined && current.url!.origin !== url.origin)
    steps.push(`Phones that have joined at ${current.url!.origin} must join again, and its links stop working.`)
  const outer = Number(url.port || 443)
  const given = request.port ?? (config.url === undefined ? config.port : portOf(config))
  // A router can forward to any port, so no privilege is needed behind one.
  const usual = [...(upnp ? [] : [outer]), ...(hasNoRouter ? [] : FORWARDED_PORTS)]
  const port = await choosePort(given === undefined ? usual : [given], config.host, current)
  steps.push(`The node listens on port ${port}.`)
  if (!upnp && port === outer) steps.push(`A router or firewall in front of it must let port ${port} through.`)
  else if (!upnp) steps.push(`A router or firewall in front of it must forward port ${outer} to that port.`)
  if (!upnp && outer < 1024 && port !== outer)
    steps.push(`Without a router, give --port ${outer}, which on Linux needs the capability CAP_NET_BIND_SERVICE.`)
  // The directory is read without an account, so any key will do.
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const { meta } = await new AcmeClient(directory, privateKey, node.api.stopping).directory().catch(reworded)
  steps.push(
    `The authority at ${new URL(directory).host} answers. It will publish that it has certified ${hostOf(url)}.`,
  )
  const answer = { url: url.origin, terms: meta?.termsOfService ?? null, isDone: request.agree, steps }
  if (!request.agree) return answer
  const { email } = request
  const acme = { ...config.acme, directory, agree_to_terms: true, ...(email !== undefined && { email }) }
  let tried: PublicPort | undefined
  const prepare = async (opened: PublicPort): Promise<void> => {
    tried = opened
    await certify(node, opened, steps)
    await writeConfig(node, {
      'https.url': url.origin,
      'https.port': String(port),
      'https.upnp': upnp || config.upnp ? String(upnp) : undefined,
      'https.acme.directory': directory,
      'https.acme.agree_to_terms': 'true',
      'https.acme.email': email,
    })
  }
  try {
    await ports.replace({ ...config, url: url.origin, port, upnp, acme }, prepare)
  } catch (error) {
    // The port stays if the operator has named it, or if phones may have joined at it.
    const isFixed = outer !== 443 || /:443\/?$/.test(request.name ?? '') || current.url?.origin === url.origin
    if (isFixed || tried?.isRefusedByRouter !== true) throw error
    // This order could only fail, and the authority would count it.
    if (directory === LETS_ENCRYPT && acme.challenge !== 'dns-01') throw refusal(messageOf(error), BY_DNS)
    return setUpHighPort(node, ports, { ...request, name: `${url.host}:${port < 1024 ? FORWARDED_PORTS[0] : port}` })
  }
  steps.push(`The settings are saved in ${node.paths.config}.`, await visit(ports.current))
  return answer
}

async function setUpHighPort(node: NodeContext, ports: Ports, request: Request): ReturnType<typeof setUp> {
  const reason = `router forbids port 443, so the node has tried ${request.name}`
  const done = await setUp(node, ports, request).catch((error: unknown) => {
    if (!(error instanceof CodedError)) throw error
    throw new CodedError(error.code, `the ${reason}: ${error.message}`, {
      hint: error.cause instanceof Unreached ? BY_DNS : hintOf(error),
    })
  })
  return { ...done, steps: [`The ${reason}.`, ...done.steps] }
}

/** The operator may have named an authority, or a certificate, since the node started. */
async function withSaved({ paths }: NodeContext, running: HttpsConfig): Promise<HttpsConfig> {
  const saved = Reflect.get((await loadConfig({ path: paths.config })).config, 'https') as HttpsConfig
  return { ...running, ...saved, acme: { ...running.acme, ...saved.acme } }
}

function requireFit({ membership, config }: NodeContext, { tls, api_host: apiHost }: HttpsConfig): void {
  if (membership.self.role !== 'full')
    throw refusal(
      'phones and links need HTTPS on a full node',
      suggest`run ${elsewhere('https setup')} on a full node of this cell`,
    )
  if ((tls ?? apiHost) !== undefined || (Reflect.get(config, 'gateway') as { https?: boolean } | undefined)?.https)
    throw refusal(
      'the public port uses your own certificate, or serves additional hosts',
      `change it with ${kairos('config set')}, and restart the node`,
    )
}

async function chooseUrl(node: NodeContext, before: URL | null, request: Request, steps: string[]): Promise<URL> {
  const { LAN, findRouters } = await loadPortMapping()
  const listening = LAN.hosts().map((host) => tcpAddress(host, 443))
  const [router] = !request.upnp
    ? []
    : await findRouters(listening, node.api.stopping).catch((error: unknown) => {
        const hint = 'turn UPnP on in the router, or forward port 443 by hand and give a name instead'
        throw refusal(messageOf(error), isCase(error, 'no-public-address') ? WAYS_OUT : `${hint}. ${WAYS_OUT}`)
      })
  if (router !== undefined) steps.push(`The router has the public address ${router.host}.`)
  // A name stays, but an address may have changed.
  const kept = before && isIP(hostOf(before)) === 0 ? before.host : undefined
  const name =
    request.name ?? kept ?? router?.host ?? (await findAddress(node, LAN.hosts(), request.finder)) ?? before?.host
  if (name === undefined)
    throw refusal(
      'this machine does not know a public address of its own',
      `give a name, let the node ask the router (--upnp), or name a service that tells the address (--finder). ${WAYS_OUT}`,
    )
  const url = URL.parse(`https://${isIP(name) === 6 ? `[${name}]` : name.replace(/^https:\/\//i, '')}`)
  if (url === null || !originSchema.safeParse(url.href).success)
    throw new CodedError('E_INVALID_INPUT', `${name} is not a name or an address`, {
      hint: 'give one such as home.example.org',
    })
  const host = hostOf(url)
  const isHidden =
    isIP(host) === 0
      ? !host.includes('.') || /\.(local|lan|internal|home\.arpa)$/.test(host)
      : scopeOfHost(host) !== 'internet'
  // An authority of the operator's own may know names that this machine or the internet does not.
  if (request.directory === LETS_ENCRYPT && isHidden)
    throw refusal(
      `no public authority certifies ${host}, and a self-signed certificate would let others take a folder’s key`,
      `give a public name, or none. ${WAYS_OUT}`,
    )
  const found = (await lookup(host, { all: true }).catch(() => [])).map(({ address }) => address)
  if (request.directory === LETS_ENCRYPT && found.length === 0)
    throw refusal(
      `the name ${host} does not resolve to an address`,
      `point it at ${router?.host ?? 'your public address'} in its DNS, and try again`,
    )
  if (isIP(host) !== 0)
    steps.push(`Phones will use ${host}, and must join again if that address changes. A name avoids that.`)
  else steps.push(`The name ${host} leads to ${found.join(', ') || 'no address'}.`)
  if (router !== undefined && found.some(isPublic) && !found.includes(router.host))
    steps.push('That is not the address of the router, so the authority will probably not reach this node.')
  return url
}

/** Asks the operator's service, or else takes an address of this machine, or one that members have confirmed. */
async function findAddress({ network, api }: NodeContext, own: string[], finder?: string): Promise<string | undefined> {
  const confirmed = network
    .addresses()
    .map((one) => multiaddr(one))
    .filter((one) => !isRelayed(one))
  if (finder === undefined) return [...own, ...confirmed.map((one) => hostIn(one) ?? '')].find(isPublic)
  try {
    const signal = anySignal([api.stopping, AbortSignal.timeout(ASK_MS)])
    const said = String(await readUpTo(await sendRequest(new URL(finder), { signal, agent: false }), 256)).trim()
    if (isIP(said) === 0) throw new Error('its answer is not an address')
    return said
  } catch (error) {
    throw refusal(
      `${new URL(finder).host} did not return the address: ${reasonOf(error)}`,
      'give a name, or another service',
    )
  }
}

/** Returns the first of the ports that the node holds already or can open. */
async function choosePort(candidates: number[], host: string | undefined, current: PublicPort): Promise<number> {
  let cause: unknown
  for (const port of candidates) {
    if (current.url !== undefined && port === portOf(current.config)) return port
    const server = createServer().listen({ host, port, exclusive: true })
    try {
      await once(server, 'listening')
      return await server[Symbol.asyncDispose]().then(() => port)
    } catch (error) {
      cause = error
    }
  }
  const [port, other] = [candidates.at(-1), 'give another port with --port, and forward the public port to it']
  if (codeOf(cause) === 'EADDRINUSE')
    throw new CodedError('E_PORT_TAKEN', `port ${port} is in use by another program`, {
      hint: `stop that program, or ${other}`,
    })
  const allow = `on Linux, allow it with \`sudo sysctl net.ipv4.ip_unprivileged_port_start=${port}\` and keep that in /etc/sysctl.d, or ${other}`
  throw new CodedError('E_LISTEN', `cannot listen for HTTPS on port ${port}: ${messageOf(cause)}`, {
    hint: codeOf(cause) === 'EACCES' ? allow : 'check https.host',
  })
}

async function certify({ api }: NodeContext, port: PublicPort, steps: string[]): Promise<void> {
  await port.asked
  const router = port.checkRouter()
  if (router?.ok === false) throw refusal(router.message, `${router.remedy}. ${WAYS_OUT}`)
  if (router !== undefined) steps.push(`The router forwards its port ${port.url!.port || 443} to this node.`)
  // An order goes on when its caller leaves, because the authority counts it anyway.
  await port.certificates.authority!.renew(false, api.stopping).catch(reworded)
  const until = new Date(port.certificate!.notAfter).toISOString().slice(0, 10)
  steps.push(`The certificate is valid until ${until}, and the node renews it by itself.`)
}

/** A failed setup leaves nothing that the node would try again. */
function reworded(error: unknown): never {
  if (!(error instanceof CodedError) || !['E_ACME_REFUSED', 'E_ACME_UNREACHABLE'].includes(error.code)) throw error
  const { retryAfterMs } = error as { retryAfterMs?: number }
  const later = `try again ${retryAfterMs === undefined ? 'later' : `in ${Math.ceil(retryAfterMs / 60_000)} min`}`
  const mayPass = error instanceof Refusal ? error.kind === 'rateLimited' : error.code === 'E_ACME_UNREACHABLE'
  const hint = mayPass ? later : error.hint!.replaceAll(kairos('https renew'), 'the setup again')
  throw new CodedError(error.code, error.message, {
    hint: error instanceof Unreached ? `${hint}. ${WAYS_OUT}` : hint,
    cause: error,
  })
}

/** Some routers do not lead from inside the home to their own public address. */
async function visit({ url, certificate }: PublicPort): Promise<string> {
  const host = hostOf(url!)
  const socket = connect({
    host,
    port: Number(url!.port || 443),
    rejectUnauthorized: false,
    ...(isIP(host) === 0 && { servername: host }),
  })
  const isOwn = await once(
    socket.on('error', () => undefined),
    'secureConnect',
    { signal: AbortSignal.timeout(ASK_MS) },
  ).then(
    () => certificate!.identity.cert.replace(/\s/g, '').includes(socket.getPeerCertificate().raw.toString('base64')),
    () => false,
  )
  socket.destroy()
  return isOwn
    ? `${url!.origin} answers.`
    : `${url!.origin} does not answer from inside this network. Phones at home need NAT loopback in the router, or mobile data.`
}
