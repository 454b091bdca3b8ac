import { publicKeyToProtobuf } from '@libp2p/crypto/keys'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { collectGarbage, showRepo } from '../../../files/content/index.ts'
import { kindOf } from '../../../base/host/errors.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { version } from '../../../base/host/version.ts'
import { json } from '../../../base/http/answer.ts'
import { errorSentence, jsonLines } from '../../../base/http/imitation.ts'
import type { Reply } from '../../../base/http/reply.ts'
import { demand } from '../../../base/http/rights.ts'
import { serve, type Call, type Handler } from '../../../base/http/serve.ts'
import { listPeers, withoutPeer } from '../../../mesh/network/index.ts'
import { DnsLinks, ipfsConfigOf, isDomain, type DnsLink } from '../ipfs/index.ts'
import { getName, publishName, setName } from '../../../files/names/index.ts'
import { showId } from '../../../base/http/identity-routes.ts'
import { blockHandlers, plainPath } from './blocks.ts'
import { dagHandlers } from './dags.ts'
import { fileHandlers } from './files.ts'
import { pinHandlers } from './pins.ts'
import * as route from './routes.ts'
import { refuseSpellings } from './uploads.ts'

/** Clients choose their dialect by the version, so it is that of the Kubo whose answers we imitate. */
const KUBO_VERSION = '0.40.1'

/** By the whole command, or by its first word. */
const COUNTERPARTS = new Map([
  ['swarm', `use ${kairos('peer ls')}`],
  ['swarm/connect', `use ${kairos('peer connect')}`],
  ['bootstrap', `use ${kairos('invite')} and ${kairos('join')}`],
  ['config', `use ${kairos('config')}`],
  ['key', `use ${kairos('name')}: each published name has its own key`],
  ['name', `use ${kairos('name')}`],
  ['files', `use ${kairos('add -r')} and ${kairos('name set')}, since there is no MFS`],
  ['files/stat', `use ${kairos('stat')}`],
  ['block/rm', `use ${kairos('repo gc')}`],
  ['refs/local', `use ${kairos('pin ls')} and ${kairos('repo stat')}`],
  ['pubsub', `use ${kairos('topic')}`],
  ['pin/verify', `use ${kairos('pin verify')}`],
  ['pin', `use ${kairos('pin')}; run \`ipfs pin remote\` without --api`],
  ['repo', `use ${kairos('repo')}`],
  ['stats', `use ${kairos('status')}`],
  ['diag', `use ${kairos('doctor')}`],
  ['log', `use ${kairos('log')}`],
  ['ping', `use ${kairos('peer ping')}`],
  ['shutdown', `use ${kairos('stop')}`],
])

export function create(node: NodeContext): RunningFeature {
  const { resolvers } = ipfsConfigOf(node.config)
  const dnsLinks = resolvers.length === 0 ? undefined : new DnsLinks(resolvers)
  const groups = [nodeHandlers, swarmHandlers, fileHandlers, blockHandlers, dagHandlers, pinHandlers]
  const all = [...groups.flatMap((handlers) => handlers(node)), ...nameHandlers(node, dnsLinks)]
  const checked = (handler: Handler): Handler => ({
    route: handler.route,
    formatError,
    async answer(call) {
      refuseSpellings(handler.route.path.replace('/api/v0/', ''), call.params)
      return handler.answer(call)
    },
  })
  return { handlers: all.map(checked), stop: async () => dnsLinks?.stop() }
}

/** The options of a call to one of our own routes. */
const from = ({ caller, signal }: Call<unknown>) => ({ caller, signal })

function nodeHandlers({ api, privateKey }: NodeContext): Handler[] {
  const own = version()
  return [
    serve(route.version, () =>
      json({ Version: `${KUBO_VERSION}+kairos.${own.version}`, Commit: '', Repo: '', System: own.system, Golang: '' }),
    ),
    serve(route.id, async (call) => {
      const { peerId, addresses } = (await api.call(showId, {}, from(call))).document
      if (call.params.arg.some((asked) => asked !== peerId))
        throw new CodedError('E_PARAMETER', 'Kairos describes only the node itself here', {
          hint: `use ${kairos('peer ls')}`,
        })
      const key = Buffer.from(publicKeyToProtobuf(privateKey.publicKey)).toString('base64')
      return json({
        ID: peerId,
        PublicKey: key,
        Addresses: addresses,
        AgentVersion: `kairos/${own.version}`,
        Protocols: [],
      })
    }),
    serve(route.repoStat, async (call) => {
      const { usedBytes, quotaBytes, blocks, path } = (await api.call(showRepo, {}, from(call))).document
      return json({
        RepoSize: usedBytes,
        StorageMax: quotaBytes,
        NumObjects: blocks,
        RepoPath: path,
        Version: 'kairos',
      })
    }),
    serve(route.repoGc, async (call) => {
      for await (const _ of (await api.call(collectGarbage, {}, from(call))).rows) continue
      return jsonLines(call, [])
    }),
    serve(route.other, ({ params: { rest } }) => {
      const hint =
        COUNTERPARTS.get(rest) ?? COUNTERPARTS.get(rest.split('/')[0]!) ?? `${kairos('help')} lists its commands`
      throw new CodedError('E_NO_ROUTE', `Kairos does not offer \`ipfs ${rest.replaceAll('/', ' ')}\``, { hint })
    }),
  ]
}

/** Lists the connected members of the mesh. The strangers that visit the public peer are not among them. */
function swarmHandlers({ api, network }: NodeContext): Handler[] {
  return [
    serve(route.swarmPeers, async (call) => {
      const { verbose, v, latency, direction, streams } = call.params
      const isAsked = (flag: boolean): boolean => flag || verbose || v
      const members = new Map(
        (await api.call(listPeers, {}, from(call))).document.peers.map((one) => [one.peerId, one]),
      )
      const peers = network.libp2p.getConnections().flatMap((connection) => {
        const member = members.get(String(connection.remotePeer))
        if (member === undefined) return []
        return {
          Addr: String(withoutPeer(connection.remoteAddr)),
          Peer: member.peerId,
          ...(isAsked(latency) && { Latency: member.roundTripMs === null ? 'n/a' : `${member.roundTripMs}ms` }),
          ...(isAsked(direction) && { Direction: connection.direction === 'inbound' ? 1 : 2 }),
          ...(isAsked(streams) && { Streams: connection.streams.map(({ protocol }) => ({ Protocol: protocol })) }),
        }
      })
      return json({ Peers: peers })
    }),
  ]
}

/** @throws {CodedError} E_DNSLINK_FAILED */
async function linkOf(dnsLinks: DnsLinks | undefined, { caller }: Call<unknown>, domain: string): Promise<DnsLink> {
  demand(caller, 'name.read', `/ipns/${domain}`)
  const link = await dnsLinks?.resolve(domain)
  if (link !== undefined) return link
  const [message, hint] =
    dnsLinks === undefined
      ? ['this node does not resolve DNSLink', 'set ipfs.resolvers']
      : [`${domain} has no valid DNSLink`, `check the TXT record of _dnslink.${domain}`]
  throw new CodedError('E_DNSLINK_FAILED', message, { hint })
}

/** A key of Kubo is a name of the cell. */
function nameHandlers({ api }: NodeContext, dnsLinks: DnsLinks | undefined): Handler[] {
  return [
    serve(route.namePublish, async (call) => {
      const [name, path] = [call.params.key, plainPath(call.params.arg[0]!)]
      // A caller who may not publish the name must not change it either.
      demand(call.caller, 'name.publish', name)
      await api.call(setName, { name, cid: path }, from(call))
      const { ipns, cid } = (await api.call(publishName, { name }, from(call))).document
      return json({ Name: ipns.replace('/ipns/', ''), Value: `/ipfs/${/^[@/]/.test(path) ? cid : path}` })
    }),
    serve(route.nameResolve, async (call) => {
      const [key, ...below] = call.params.arg[0]?.replace(/^\/ipns\//, '').split('/') ?? []
      const link = key !== undefined && isDomain(key) ? await linkOf(dnsLinks, call, key) : undefined
      const name = key === undefined ? 'self' : `/ipns/${link?.id ?? key}`
      const cid = link?.namespace === 'ipfs' ? link.id : (await api.call(getName, { name }, from(call))).document.cid
      return json({ Path: ['/ipfs', cid, ...(link?.segments ?? []), ...below].join('/') })
    }),
  ]
}

/** A command that fails has the status 500 in Kubo. Its client drops the message of a 404. */
function formatError(error: unknown): Reply {
  const own = codeOf(error) === 'E_NO_ROUTE' ? 400 : kindOf(error).status
  const status = [400, 401, 403].includes(own) ? own : 500
  return json({ Message: errorSentence(error), Code: 0, Type: 'error' }, status)
}
