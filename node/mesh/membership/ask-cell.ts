import type { PeerId } from '@libp2p/interface'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { fullNodesOf, hasLeftMesh, type PeerNode } from './peers.ts'

/** How one feature asks cells. It is a constant, because the order of the nodes is remembered for each such object. */
export interface AskRules {
  /** The codes that every full node of the cell would answer. After any other failure the next node is asked. */
  final?: RegExp
  maxAsked?: number
  /** Replaces `fullNodesOf`. */
  nodes?(node: PeerNode, cell: string): PeerId[]
  /** Words the error for a cell of which no node has answered. The default is the first refusal, or E_PEER_UNREACHABLE. */
  failure?(cell: string, failures: readonly Failure[]): unknown
}

interface Failure {
  name: string
  error: unknown
}

/** Who answered last and who failed last, by cell. */
type History = Map<string, { answered?: string; failed?: string }>
const histories = new WeakMap<object, Map<AskRules, History>>()

/**
 * Asks the full nodes of a cell in turn: first the one that answered last, and last the one that failed last.
 *
 * @param ask - must call `sending` before it sends a request that may not be repeated. No other node is asked after that.
 * @throws {CodedError} the cell's refusal, E_PEER_UNREACHABLE, or the failure of such a request
 */
export async function askCell<T>(
  node: PeerNode,
  rules: AskRules,
  { cell, signal }: { cell: string; signal?: AbortSignal },
  ask: (peer: PeerId, sending: () => void) => Promise<T>,
): Promise<T> {
  const history = historyOf(node, rules)
  const { answered, failed } = history.get(cell) ?? {}
  const isConnected = (peer: PeerId): boolean => node.network.libp2p.getConnections(peer).length > 0
  const rank = (peer: PeerId): number =>
    `${peer}` === failed ? 2 : `${peer}` === answered && isConnected(peer) ? 0 : 1
  const peers = (rules.nodes ?? fullNodesOf)(node, cell).slice(0, rules.maxAsked)
  const failures: Failure[] = []
  for (const peer of peers.toSorted((a, b) => rank(a) - rank(b))) {
    let isSent = false
    try {
      const answer = await ask(peer, () => (isSent = true))
      history.set(cell, { answered: `${peer}` })
      return answer
    } catch (error) {
      if (rules.final?.test(codeOf(error))) throw error
      signal?.throwIfAborted()
      askLast(node, rules, cell, `${peer}`)
      if (isSent) throw error
      failures.push({ name: node.membership.member(peer)?.name ?? `${peer}`, error })
    }
  }
  const isSilent = failures.every(({ error }) => codeOf(error) === 'E_PEER_UNREACHABLE')
  if (isSilent && cell !== node.membership.self.cell && hasLeftMesh(node, cell))
    throw new CodedError('E_PEER_UNREACHABLE', `the cell ${cell} has left the mesh, or was never admitted`, {
      hint: `${kairos('doctor')} says how to go on without it`,
    })
  throw (
    rules.failure?.(cell, failures) ??
    failures.find(({ error }) => codeOf(error) !== 'E_PEER_UNREACHABLE')?.error ??
    unreachable(`no full node of the cell ${cell} can be reached`)
  )
}

/** Records the failure of a node, also after `askCell` has returned a stream to it. */
export function askLast(node: PeerNode, rules: AskRules, cell: string, peerId: string): void {
  historyOf(node, rules).set(cell, { failed: peerId })
}

export function unreachable(message: string): CodedError {
  return new CodedError('E_PEER_UNREACHABLE', message, { hint: `${kairos('peers')} shows the connections` })
}

function historyOf({ network }: PeerNode, rules: AskRules): History {
  const byRules = histories.get(network) ?? histories.set(network, new Map()).get(network)!
  return byRules.get(rules) ?? byRules.set(rules, new Map()).get(rules)!
}
