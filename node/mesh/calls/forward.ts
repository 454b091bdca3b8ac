import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { printable } from '../../base/cli/text.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { ndjson } from '../../base/http/answer.ts'
import type { Reroute } from '../../base/http/dispatcher.ts'
import type { Route } from '../../base/http/route.ts'
import { serve, type Handler } from '../../base/http/serve.ts'
import { peerIdNamed } from '../membership/index.ts'
import { callCell, streamCell } from './call-cell.ts'
import { callNode, streamNode } from './call-node.ts'

/** Passes a call of this node's API on: to the node that it names, or from a light node to a full node of its cell. */
export function createReroute(node: NodeContext): Reroute {
  const { self } = node.membership
  return ({ route, caller, onNode }, own) => {
    if (onNode === undefined) {
      const isForCell = self.role === 'light' && route.peers?.from === 'cell' && !route.peers.isPreparedLocally
      return isForCell && caller.peer === undefined ? passToCell(node, route) : own
    }
    if (caller.may !== undefined || caller.right !== 'admin')
      throw new CodedError('E_FORBIDDEN', 'only the owner of this node may look at another node')
    if (route.peers === undefined || route.method !== 'GET')
      throw new CodedError('E_FORBIDDEN', `${route.path} cannot be called on another node`)
    const peerId = peerIdNamed([self, ...node.membership.members()], onNode)
    if (peerId === undefined)
      throw new CodedError('E_INVALID_INPUT', `this node knows no member ${onNode}`, {
        hint: `${kairos('peers')} lists them`,
      })
    return peerId === self.peerId ? own : passToNode(node, route, peerId)
  }
}

function passToCell(node: NodeContext, route: Route): Handler {
  const call = route.answers.document === undefined ? streamCell : callCell
  return serve(route, ({ params, caller, signal }) => call(node, route, params, { caller, signal }) as never)
}

function passToNode(node: NodeContext, route: Route, peerId: string): Handler {
  return serve(route, async (call) => {
    const asked = [node, peerId, route, call.params, { signal: call.signal }] as const
    if (route.answers.document !== undefined) return asPlainText(await callNode(...asked))
    async function* rows(): AsyncIterable<unknown> {
      for await (const row of streamNode(...asked)) yield asPlainText(row)
    }
    return ndjson(call, rows())
  })
}

/** Verbs trust the words of their own node, so those of another must not be able to steer a terminal. */
function asPlainText(value: unknown): never {
  if (typeof value === 'string') return printable(value) as never
  if (value === null || typeof value !== 'object') return value as never
  if (Array.isArray(value)) return value.map(asPlainText) as never
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [printable(key), asPlainText(one)])) as never
}
