import type { PeerId } from '@libp2p/interface'
import { codeOf } from '../../../protocols/shared/errors.ts'
import type { DocumentOf, GivenParams, Route } from '../../base/http/route.ts'
import { askCell, askLast, type AskRules, type PeerNode } from '../membership/index.ts'
import { callNode, streamNode, type CallOptions, type ItemOf } from './call-node.ts'

/** These codes concern only the node that was asked. Every other code is the answer of its cell. */
const OF_NODE = 'PEER_UNREACHABLE|CELL_BUSY|MEMBER_OUTDATED|NO_QUORUM|OUTCOME_UNKNOWN'
const USUAL: AskRules = { final: new RegExp(`^(?!E_(${OF_NODE})$)`), maxAsked: 4 }

export interface CellOptions extends CallOptions {
  /** The default is this node's cell. */
  cell?: string
  /** Replaces the usual choice of nodes and of the errors after which the next one is asked. */
  rules?: AskRules
}

/** Like `callNode`, but it asks the full nodes of a cell in turn. It never repeats a call that may have taken effect. */
export function callCell<R extends Route>(
  node: PeerNode,
  route: R,
  params: GivenParams<R>,
  options: CellOptions,
): Promise<DocumentOf<R>> {
  return inTurn(node, options, (peer) => callNode(node, peer, route, params, options))
}

/** Like `streamNode`. It turns to another node only before the first row. */
export async function* streamCell<R extends Route>(
  node: PeerNode,
  route: R,
  params: GivenParams<R>,
  options: CellOptions,
): AsyncGenerator<ItemOf<R>> {
  const { peer, items, first } = await inTurn(node, options, async (peer) => {
    const items = streamNode(node, peer, route, params, options)
    return { peer, items, first: await items.next() }
  })
  try {
    if (first.done !== true) yield first.value
    yield* items
  } catch (error) {
    const { cell = node.membership.self.cell, rules = USUAL, signal } = options
    if (!signal.aborted && !USUAL.final!.test(codeOf(error))) askLast(node, rules, cell, peer.toString())
    throw error
  } finally {
    await items.return(undefined)
  }
}

function inTurn<T>(node: PeerNode, options: CellOptions, call: (peer: PeerId) => Promise<T>): Promise<T> {
  const { cell = node.membership.self.cell, rules = USUAL, signal } = options
  return askCell(node, rules, { cell, signal }, (peer, markSent) =>
    call(peer).catch((error: unknown) => {
      if (codeOf(error) === 'E_OUTCOME_UNKNOWN') markSent()
      throw error
    }),
  )
}
