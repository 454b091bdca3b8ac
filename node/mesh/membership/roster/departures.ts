import { isDeepStrictEqual } from 'node:util'
import type { PeerId } from '@libp2p/interface'
import type { MeshState } from '../../../../consensus/chain/types.ts'
import { includesKey } from '../../../../consensus/chain/validators.ts'
import { bad, diagnosed, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Revoked } from './revocations.ts'

/** The chain drops a member before it has left, so its cell is asked about it after this many attestations. */
const QUESTIONS = 4

/**
 * Learns of departures that a handshake could not see. It checks the peers of a cell again when one of its signers
 * connects or changes. A node without its cell's state also asks about each signer that its cell drops, because that node could
 * return as a full node of the cell while nobody can be asked.
 *
 * @returns a function that ends this
 */
export function watchDepartures({ membership, network, chain, cellState }: NodeContext): () => void {
  const { verifier, self } = membership
  const hangUp = (peer: PeerId): Promise<void> => network.libp2p.hangUp(peer).catch(() => undefined)
  const reviewInTurn = async (cell: string, revoked?: string): Promise<void> => {
    for (const peer of network.libp2p.getPeers()) await membership.review(peer, cell, revoked).catch(() => hangUp(peer))
  }
  const review = (cell: string, revoked?: string): void => void reviewInTurn(cell, revoked)
  const onConnect = ({ detail }: CustomEvent<PeerId>): void => {
    membership.reviewNewcomer(detail).catch(() => hangUp(detail))
    const { peerId = '', cell = '' } = membership.member(detail) ?? {}
    if (verifier.signersOf(cell).includes(peerId)) review(cell)
  }
  // The cell can be asked now, and may be out of reach when a sleeper that the revoked node has admitted connects again.
  const onRevoked = ({ detail }: CustomEvent<Revoked>): void => review(detail.cell, detail.peerId)
  const indexOf = ({ operators }: MeshState) => operators.find(({ cell }) => cell === self.cell)?.attested?.index
  const dropped = new Map<string, number>()
  let [signers, index] = [verifier.signersOf(self.cell), indexOf(chain.state)]
  let { operators } = chain.state
  const onSigners = (state: MeshState): void => {
    for (const { cell, members } of state.operators) {
      const before = operators.find((one) => one.cell === cell)?.members ?? []
      if (members === before || isDeepStrictEqual(members, before)) continue
      review(cell)
      const isDropped = before.some((key) => !includesKey(members, key))
      if (isDropped && (cell === self.cell || self.role === 'full')) void verifier.learnFullNodes(cell)
    }
    ;({ operators } = state)
  }
  const onFinal = (_: unknown, state: MeshState): void => {
    onSigners(state)
    if (cellState !== undefined || indexOf(state) === index) return
    const listed = verifier.signersOf(self.cell)
    for (const peerId of signers) dropped.set(peerId, QUESTIONS)
    ;[signers, index] = [listed, indexOf(state)]
    for (const [peerId, left] of dropped) {
      if (left === 0 || listed.includes(peerId) || membership.isRevoked(peerId, self.cell)) dropped.delete(peerId)
      else {
        dropped.set(peerId, left - 1)
        void verifier.hasLeft(peerId).then((hasLeft) => hasLeft && dropped.delete(peerId))
      }
    }
  }
  membership.addEventListener('revoked', onRevoked)
  network.libp2p.addEventListener('peer:connect', onConnect)
  for (const { cell } of chain.state.operators) review(cell)
  const end = chain.onFinal(onFinal)
  return () => {
    network.libp2p.removeEventListener('peer:connect', onConnect)
    membership.removeEventListener('revoked', onRevoked)
    end()
  }
}

/** Whether this node may have been away while its cell replaced every member that it knows. */
export function isStranded({ membership: { verifier } }: Pick<NodeContext, 'membership'>): boolean {
  return verifier.isCutOff() && (verifier.hasMetUnknownFellow || verifier.isExpired)
}

export function checkReturn(node: Pick<NodeContext, 'membership'>): Finding[] {
  if (!isStranded(node)) return []
  const message = node.membership.verifier.isExpired
    ? 'this node reaches no member that it knows, and what it knows of its cell is beyond the trusting period'
    : 'a node claims to be a full node of this cell, but no member that this node knows has admitted it'
  return [diagnosed(bad('known members', message, 'start a member that this node knows'))]
}
