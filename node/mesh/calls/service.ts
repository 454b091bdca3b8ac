import type { PeerId, Stream } from '@libp2p/interface'
import { refuse, type Member } from '../../../protocols/admission/index.ts'
import { BULK_CALLS_PROTOCOL, CALLS_PROTOCOL, receiveCall, type Accepted } from '../../../protocols/calls/index.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { rest } from '../../../protocols/shared/pause.ts'
import { createHandler } from '../../../protocols/shared/serve.ts'
import { reject } from '../../../protocols/shared/verdict.ts'
import { WorkCount } from '../../../protocols/shared/work-count.ts'
import { allFeatures } from '../../base/host/catalog.ts'
import type { Feature, RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { hasPath } from '../../base/host/on-demand.ts'
import { isForPeersOnly, isRepeatable, limitsOf, PEER_PATH } from '../../base/http/peer-route.ts'
import { isRoute, type Route } from '../../base/http/route.ts'
import { decodeBody, encodeBody, keyOf } from './bodies.ts'
import { outdated } from './call-node.ts'
import { callerOf, requireMayCall } from './callers.ts'
import { createReroute } from './forward.ts'

/** The streams of one connection, which is also the limit of the muxer. */
const MAX_STREAMS = 256
const PEERS_AT_ONCE = 16
/** A call that arrives while the node starts waits this long, before it is sent to another node. */
const START_WAIT_MS = 5000

export function create(node: NodeContext): RunningFeature {
  const server = new CallServer(node)
  node.api.reroute(createReroute(node))
  return createHandler(node.network.libp2p, [CALLS_PROTOCOL, BULK_CALLS_PROTOCOL], {
    maxStreams: MAX_STREAMS,
    respond: (stream, peer, signal) => receiveCall(stream, signal, (call) => server.answer(call, stream, peer, signal)),
  })
}

/** Hands the calls of peers to the node's dispatcher. */
class CallServer {
  readonly #node: NodeContext
  readonly #routes = new Map<string, Route>()
  /** Other cells have counts of their own, so that they cannot crowd this cell out. */
  readonly #counts = new Map<string, WorkCount>()
  #hasStarted = false

  constructor(node: NodeContext) {
    this.#node = node
  }

  async answer(call: Accepted, { protocol }: Stream, peerId: PeerId, signal: AbortSignal): Promise<void> {
    const { membership, started, api } = this.#node
    const { self } = membership
    const [member, allow] = [membership.member(peerId), membership.limitOf(peerId)]
    if (member === undefined) throw new CodedError('E_FORBIDDEN', `${self.name} answers only members of the mesh`)
    // A node whose admission awaits a vote has no rights yet, whatever its certificate says.
    const peer = allow === undefined ? member : { ...member, allow: [...allow] }
    const route = this.#routes.get(call.head.route) ?? (await findRoute(call.head.route))
    if (route === undefined) throw outdated(self.name)
    this.#routes.set(call.head.route, route)
    // The other operators approve a recovery by the routes that need no right.
    if (route.peers?.need !== 'everybody' && membership.isHeldBack(member)) throw refuse('E_MEMBER_UNCONFIRMED')
    requireMayCall(self, peer, route)
    if ((protocol === BULK_CALLS_PROTOCOL) !== (route.peers?.isBulk === true))
      throw new CodedError('E_FRAME_SCHEMA', `${route.path} is not served over ${protocol}`)
    if (!this.#hasStarted)
      await Promise.race([started.then(() => (this.#hasStarted = true)), rest(START_WAIT_MS, signal)])
    if (!this.#hasStarted || api.stopping.aborted)
      throw new CodedError('E_PEER_UNREACHABLE', `${self.name} is ${this.#hasStarted ? 'stopping' : 'starting'}`)
    const { atOnce, silenceMs } = limitsOf(route)
    const key = `${call.head.route} ${peer.cell === self.cell}`
    if (!this.#counts.has(key)) this.#counts.set(key, new WorkCount(atOnce, PEERS_AT_ONCE * atOnce))
    if (!route.peers?.isBulk) call.keepAlive(silenceMs / 3)
    const done = await this.#counts.get(key)!.run(peer.peerId, async () => {
      const params = await readParams(route, call).catch((error: unknown) => {
        if (codeOf(error) === 'E_FRAME_MALFORMED') this.#node.judge(peerId, reject('E_FRAME_MALFORMED'))
        throw error
      })
      await this.#run(route, params, call, peer, signal).catch((error: unknown) => this.#fail(route, error, signal))
    })
    if (done === undefined)
      throw new CodedError('E_CELL_BUSY', `${self.name} has too many calls of ${route.path} at once`)
  }

  async #run(route: Route, params: unknown, call: Accepted, peer: Member, signal: AbortSignal): Promise<void> {
    const caller = await callerOf(this.#node, peer, isForPeersOnly(route) ? undefined : call.head.token)
    const content = await this.#node.api.call(route, params as never, { caller, signal })
    if ('document' in content) await call.send(encodeBody(route, content.document))
    else if ('rows' in content) for await (const row of content.rows) await call.send(encodeBody(route, row))
    else for await (const chunk of content.chunks) await call.send(chunk)
  }

  #fail(route: Route, error: unknown, signal: AbortSignal): never {
    const { api, membership, log } = this.#node
    if (api.stopping.aborted)
      throw new CodedError(
        isRepeatable(route) ? 'E_PEER_UNREACHABLE' : 'E_OUTCOME_UNKNOWN',
        `${membership.self.name} is stopping`,
      )
    if (!(error instanceof CodedError) && !signal.aborted)
      log
        .forComponent('kairos:calls')
        .error('the call of a peer failed', { path: route.path, reason: messageOf(error) })
    throw error
  }
}

async function readParams(route: Route, call: Accepted): Promise<unknown> {
  return decodeBody(route, await call.readBody(limitsOf(route).maxBytes))
}

/** Loads only the declarations that can have the route, and starts no feature. */
async function findRoute(key: string): Promise<Route | undefined> {
  const path = key.slice(key.indexOf(' ') + 1)
  const mayHave = ({ routePaths, onDemand }: Feature): boolean =>
    hasPath({ paths: routePaths ?? onDemand?.paths ?? ['/api/'] }, path)
  for (const feature of allFeatures()) {
    const load = path.startsWith(`${PEER_PATH}${feature.name}/`)
      ? feature.peerRoutes
      : mayHave(feature) && feature.routes
    const found = load && Object.values(await load()).find((one) => isRoute(one) && keyOf(one) === key)
    if (found) return found as Route
  }
  return undefined
}
