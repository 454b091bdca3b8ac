import { CID } from 'multiformats/cid'
import { featureMapHasEntries } from '../../../../consensus/cell-state/index.ts'
import { command, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { isNamed, parsePath } from '../../../../protocols/shared/content-path.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { counted } from '../../../base/cli/text.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { good, warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Asker } from '../../../base/http/caller.ts'
import { serve } from '../../../base/http/serve.ts'
import { https, publicUrlOf } from '../../mesh/https/index.ts'
import { DnsLinks, ipfsConfigOf } from '../ipfs/index.ts'
import { names } from '../../../files/names/index.ts'
import { Access } from './access.ts'
import { GatewayApp } from './app.ts'
import type { GatewayConfig } from './config.ts'
import { FunctionHosts } from './functions.ts'
import { checkDomain } from './hosts.ts'
import type { PublicIndex } from './public-index.ts'
import { PublicPins } from './public-pins.ts'
import type { GatewayService } from './published.ts'
import { listPublic, showGatewayUrl } from './routes.ts'
import { GatewayServer } from './server.ts'
import { baseUrlOf, urlsOf } from './urls.ts'

export function create(node: NodeContext, given: GatewayConfig): RunningFeature<GatewayService> {
  const config = withPublicUrl(node, given)
  const { port } = config
  const cell = node.cellState
  const functions = new FunctionHosts(config, () => cell !== undefined && featureMapHasEntries(cell.tree, 'functions'))
  const pins = new PublicPins(node)
  const { index } = pins
  const provides = { functions, published: () => pins.start() }
  if (port === undefined && !config.https) {
    const handlers = [
      serve(showGatewayUrl, () => refuseOff(node)),
      serve(listPublic, () => pins.rows((cid) => `ipfs://${cid}`)),
    ]
    return { provides, handlers, stop: async () => void (await Promise.all([functions.stop(), pins.stop()])) }
  }
  const apiHosts = node.config.api.allow_hosts
  checkDomain(config.domain, apiHosts)
  const { resolvers } = ipfsConfigOf(node.config)
  const dnsLinks = resolvers.length === 0 ? undefined : new DnsLinks(resolvers)
  const access = new Access({
    content: node.content,
    index,
    names: node.use(names).ipns,
    servesAll: config.serve === 'all',
  })
  const log = node.log.forComponent('kairos:gateway')
  const onError = (error: unknown): void => log.error('the gateway could not answer a request', { error })
  const app = new GatewayApp(config, access, onError, dnsLinks && { links: dnsLinks, apiHosts })
  const hooks = { divert: functions.divert, onAnswered: observe(node, index), scheduler: node.scheduler }
  const server = new GatewayServer({ ...config, ...hooks, port, app })
  const summary = (): string => `${counted(index().pins, 'public pin')} with ${counted(index().blocks, 'block')}`
  return {
    provides,
    async start() {
      pins.start()
      await server.start()
      await joinHttps(node, config, server)
    },
    async stop() {
      await server.stop()
      dnsLinks?.stop()
      await pins.stop()
    },
    handlers: [
      serve(showGatewayUrl, ({ params, asker }) => findUrls(node, config, access, params.path, asker)),
      serve(listPublic, () => pins.rows((cid) => urlsOf(config, CID.parse(cid)).url)),
    ],
    status: () => [{ label: 'gateway', text: `${baseUrlOf(config).origin}, ${summary()}` }],
    checks: () => check(node, config, index(), summary()),
  }
}

/** @throws {CodedError} E_CONFIG_INVALID */
function withPublicUrl(node: NodeContext, config: GatewayConfig): GatewayConfig {
  if (!config.https) return config
  const url = publicUrlOf(node)
  if (url === undefined || config.domain === undefined)
    throw new CodedError('E_CONFIG_INVALID', 'gateway.https needs the public port and a domain', {
      hint: 'set https.url and gateway.domain',
    })
  url.hostname = config.domain
  return { url: url.origin, ...config }
}

async function joinHttps(node: NodeContext, config: GatewayConfig, server: GatewayServer): Promise<void> {
  const {
    domain,
    port,
    tls: { cert, key },
  } = config
  if (port !== undefined && cert !== undefined && key !== undefined)
    await (await node.load(https)).follow('gateway.tls', { cert, key })
  if (!config.https) return
  const hosts = [domain!, ...['ipfs', 'ipns', 'fn'].map((label) => `*.${label}.${domain}`)]
  await (
    await node.load(https)
  ).addSite({ hosts, handle: (incoming, outgoing) => void server.handle(incoming, outgoing) })
}

function refuseOff({ cellState }: NodeContext): never {
  throw new CodedError('E_GATEWAY_OFF', 'this node has no gateway', {
    hint:
      cellState === undefined
        ? 'run the command on a full node that has a gateway, because only full nodes know which pins are public'
        : `run ${kairos('config set gateway.port 8080')}, and restart the node`,
  })
}

async function findUrls(node: NodeContext, config: GatewayConfig, access: Access, path: string, asker: Asker) {
  const { resolvePath, ipns } = node.use(names)
  const { root, segments } = parsePath(isNamed(path) ? await resolvePath(path, asker) : path)
  const address = ipns.addressIn(path)
  const isStable = address !== undefined && (access.servesAll || (await access.versionOf(address)) !== undefined)
  if (!isStable && !access.servesAll && !(await access.isPublic(root)))
    throw new CodedError('E_NOT_PUBLIC', `${root} is not public, so the gateway does not serve it`, {
      hint: `to let anybody read it, run ${kairos(`pin add ${root} --public`)}; ${kairos('gateway ls')} lists what is public`,
    })
  return { ...urlsOf(config, isStable ? address : root, segments), isStable }
}

function observe({ metrics }: NodeContext, index: () => PublicIndex): (status: number, bytes: number) => void {
  const requests = metrics.counter('kairos_gateway_requests_total', 'Requests that the gateway answered', ['status'])
  const sent = metrics.counter('kairos_gateway_sent_bytes_total', 'Bytes of the bodies that the gateway sent')
  const blocks = metrics.gauge('kairos_gateway_index_entries', 'Blocks that the gateway serves to anybody')
  metrics.beforeScrape(() => blocks.set(index().blocks))
  return (status, bytes) => {
    requests.inc({ status })
    sent.inc(bytes)
  }
}

function check({ cellState }: NodeContext, config: GatewayConfig, index: PublicIndex, summary: string): Finding[] {
  if (config.serve === 'all') {
    const message = 'every program on this machine can read all content of the mesh from the gateway, without a token'
    return [warning('gateway', message, 'set gateway.serve to public, especially if a proxy forwards to the gateway')]
  }
  if (cellState === undefined)
    return [warning('gateway', 'only full nodes know which pins are public', 'run the gateway on a full node')]
  const stuck = index.list().find(({ problem }) => problem !== undefined)
  if (stuck === undefined) return [good('gateway', summary)]
  const message = `the gateway cannot serve all of ${stuck.root.cid}: ${stuck.problem}`
  return [warning('gateway', message, suggest`see ${command('pin status', [stuck.root.cid])}`)]
}
