// A light node changes names through a full node of its cell.
import { NAMES, type NameChange } from '../../../protocols/names/index.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { callPeer, serveCalls } from '../../../protocols/shared/call.ts'
import { parsePath } from '../../../protocols/shared/content-path.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { openStream } from '../../../protocols/shared/open-stream.ts'
import { callerWithin, requireRight } from '../../base/host/member-limit.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Caller } from '../../base/http/caller.ts'
import { serve, type Handler } from '../../base/http/serve.ts'
import { askCell, isOfCell, unreachable, type AskRules } from '../../mesh/membership/index.ts'
import { pinCidOf } from '../pins/index.ts'
import { requireModelRights } from './model-names.ts'
import type * as routes from './routes.ts'

const MAX_ANSWER_BYTES = 65_536
const OPEN_TIMEOUT_MS = 10_000
const ASKING: AskRules = {
  final: /^E_(NAME_.*|FORBIDDEN)$/,
  failure: (cell) => unreachable(`no full node of cell ${cell} can be reached`),
}

const lightClients = new WeakMap<Caller, string>()

/** Returns the peer id of the light node for which this call is made, if there is one. */
export const lightClientOf = (caller: Caller): string | undefined => lightClients.get(caller)

export function serveLightClients({ network, membership, api }: NodeContext, stopped: AbortSignal): Promise<void> {
  return serveCalls(
    network.libp2p,
    NAMES,
    async ({ cid, ...named }, peer, signal) => {
      if (!isOfCell(membership, peer, ['light']))
        throw new CodedError('E_FORBIDDEN', `only the nodes of cell ${membership.self.cell} can change its names`)
      const [limit, name] = [membership.limitOf(peer), `node ${membership.member(peer)!.name}`]
      requireRight(limit, ['name.set'], named.name)
      // Only a full node can publish.
      const caller: Caller =
        limit === undefined
          ? { name, right: 'admin', may: (action) => action !== 'pin.public' }
          : callerWithin(limit, name)
      lightClients.set(caller, peer.toString())
      const { removeName, setName } = await import('./routes.ts')
      const { document } = await (cid === null
        ? api.call(removeName, named, { caller, signal })
        : api.call(setName, { ...named, cid: pinCidOf(parsePath(cid).root) }, { caller, signal }))
      return Buffer.from(JSON.stringify(document))
    },
    stopped,
  )
}

export function changingAsLightClient({ removeName, setName }: typeof routes, node: NodeContext): Handler[] {
  const { network, membership } = node
  const ask = (change: NameChange, ended: AbortSignal): Promise<unknown> =>
    askCell(node, ASKING, { cell: membership.self.cell, signal: ended }, async (peer, sending) => {
      const signal = anySignal([ended, AbortSignal.timeout(OPEN_TIMEOUT_MS)])
      if (network.libp2p.getConnections(peer).length === 0) await network.connect(peer.toString(), signal)
      const stream = await openStream(network.libp2p, peer, NAMES.id, { signal })
      sending()
      const answer = await callPeer(async () => stream, NAMES, change, { signal: ended, maxBytes: MAX_ANSWER_BYTES })
      return JSON.parse(Buffer.from(answer).toString())
    })
  return [
    serve(setName, async ({ params: { name, cid: path, was }, caller, signal }) => {
      const cid = pinCidOf(await node.content.resolve(path, signal))
      await requireModelRights(node, caller, [[name, cid]], signal)
      return setName.answers.document.parse(await ask({ name, cid, ...(was !== undefined && { was }) }, signal))
    }),
    serve(removeName, async ({ params: { name, was }, signal }) =>
      removeName.answers.document.parse(await ask({ name, cid: null, ...(was !== undefined && { was }) }, signal)),
    ),
  ]
}
