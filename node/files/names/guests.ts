// A light node changes names through a full node of its cell.
import type { Stream } from '@libp2p/interface'
import { NAMES, type NameChange } from '../../../protocols/names/index.ts'
import { callPeer, serveCalls } from '../../../protocols/shared/call.ts'
import { parsePath } from '../../../protocols/shared/content-path.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { isUnsupported, openStream } from '../../../protocols/shared/open-stream.ts'
import { callerWithin, requireRight } from '../../base/host/member-limit.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Caller } from '../../base/http/caller.ts'
import { serve, type Handler } from '../../base/http/serve.ts'
import { fullNodesOf, isOfCell } from '../../mesh/membership/index.ts'
import { pinCidOf } from '../pins/index.ts'
import { requireModelRights } from './model-names.ts'
import { removeName, setName } from './routes.ts'
import { nameDocument, nameSetDocument } from './schemas.ts'

const MAX_ANSWER_BYTES = 65_536
const OPEN_TIMEOUT_MS = 10_000

const guests = new WeakMap<Caller, string>()

/** Returns the peer id of the light node for which this call is made, if there is one. */
export const guestOf = (caller: Caller): string | undefined => guests.get(caller)

export function serveGuests({ network, membership, api }: NodeContext, stopped: AbortSignal): Promise<void> {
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
      guests.set(caller, peer.toString())
      const { document } = await (cid === null
        ? api.call(removeName, named, { caller, signal })
        : api.call(setName, { ...named, cid: pinCidOf(parsePath(cid).root) }, { caller, signal }))
      return Buffer.from(JSON.stringify(document))
    },
    stopped,
  )
}

export function changingAsGuest(node: NodeContext): Handler[] {
  async function ask(change: NameChange, signal: AbortSignal): Promise<unknown> {
    const stream = await openToFullNode(node, signal)
    const answer = await callPeer(async () => stream, NAMES, change, { signal, maxBytes: MAX_ANSWER_BYTES })
    return JSON.parse(Buffer.from(answer).toString())
  }
  return [
    serve(setName, async ({ params: { name, cid: path, was }, caller, signal }) => {
      const cid = pinCidOf(await node.content.resolve(path, signal))
      await requireModelRights(node, caller, [[name, cid]], signal)
      return nameSetDocument.parse(await ask({ name, cid, ...(was !== undefined && { was }) }, signal))
    }),
    serve(removeName, async ({ params: { name, was }, signal }) =>
      nameDocument.parse(await ask({ name, cid: null, ...(was !== undefined && { was }) }, signal)),
    ),
  ]
}

async function openToFullNode(node: NodeContext, ended: AbortSignal): Promise<Stream> {
  const { network, membership } = node
  const outdated: string[] = []
  for (const peer of fullNodesOf(node, membership.self.cell)) {
    const signal = AbortSignal.any([ended, AbortSignal.timeout(OPEN_TIMEOUT_MS)])
    try {
      if (network.libp2p.getConnections(peer).length === 0) await network.connect(peer.toString(), signal)
      return await openStream(network.libp2p, peer, NAMES.id, { signal })
    } catch (error) {
      ended.throwIfAborted()
      if (isUnsupported(error)) outdated.push(membership.member(peer)?.name ?? peer.toString())
    }
  }
  if (outdated.length > 0)
    throw new CodedError('E_MEMBER_OUTDATED', `${outdated.join(', ')} cannot change names for a light node`, {
      hint: 'upgrade a full node of the cell, or run the command there',
    })
  throw new CodedError('E_PEER_UNREACHABLE', `no full node of cell ${membership.self.cell} can be reached`, {
    hint: '`kairos peers` shows the connections',
  })
}
