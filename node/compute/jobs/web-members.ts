import { buffer } from 'node:stream/consumers'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { rosterOf } from '../../mesh/cell/index.ts'
import { decodeScript, isMarked, lacksWeb, MAX_SCRIPT_BYTES } from '../sandbox/index.ts'

const READ_TIMEOUT_MS = 5000

/** Returns the members that have the web APIs, if the program names one and another member lacks them. */
export async function webMembersFor(node: NodeContext, program: string, signal: AbortSignal): Promise<string[]> {
  const members = rosterOf(node.cellState!.tree).map(({ peerId }) => peerId)
  if (!members.some((peerId) => lacksWeb(node, peerId))) return []
  const soon = anySignal([signal, AbortSignal.timeout(READ_TIMEOUT_MS)])
  // A program that cannot be read fails later, with a better message than this could give.
  const bytes = await buffer(node.content.cat(program, { length: MAX_SCRIPT_BYTES }, soon)).catch(() => undefined)
  const script = bytes && decodeScript(bytes)
  if (script === undefined || !isMarked(script)) return []
  const isKnown = (peerId: string): boolean =>
    peerId === node.membership.self.peerId || node.network.status(peerId) !== undefined
  return members.filter((peerId) => isKnown(peerId) && !lacksWeb(node, peerId))
}
