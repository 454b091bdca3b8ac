// A light site of a large mesh, and a limited one, do not hear the other sites. They ask a full node of their cell.
import type { PeerId } from '@libp2p/interface'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { callPeer, serveCalls } from '../../../../protocols/shared/call.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { openStream } from '../../../../protocols/shared/open-stream.ts'
import { TokenBuckets } from '../../../../protocols/shared/token-bucket.ts'
import { MAX_OTHERS, othersCodec, PHASES } from '../../../../protocols/signals/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { fullNodesOf } from '../../../mesh/membership/index.ts'
import type { Shape } from '../../phase/index.ts'
import { packOthers, unpackOthers } from './packing.ts'
import { NEEDED_WEIGHT, type OtherSites } from './rules.ts'
import type { MeshView } from './view.ts'

const TIMEOUT_MS = 3000
const MAX_ASKED = 2
const BUDGET = { ratePerSecond: 2, burst: 8 }
const MAX_ASKERS = 4096

export async function answerSites(node: NodeContext, view: MeshView, stopped: AbortSignal): Promise<void> {
  const { membership, network } = node
  const askers = new TokenBuckets(MAX_ASKERS)
  async function answer(shape: Shape, peer: PeerId): Promise<Uint8Array> {
    if (membership.member(peer)?.cell !== membership.self.cell)
      throw new CodedError('E_FORBIDDEN', 'only a site of this cell may ask for phases')
    if (!askers.take(peer.toString(), BUDGET, performance.now()))
      throw new CodedError(PHASES.brokenCode, 'too many requests for phases')
    const { ownWeight, others } = view.othersOf(peer.toString(), shape)
    const heaviest = others.toSorted((a, b) => b.weight - a.weight).slice(0, MAX_OTHERS)
    return othersCodec.encode(packOthers({ ownWeight, others: heaviest }))
  }
  await serveCalls(network.libp2p, PHASES, answer, stopped)
}

function weightOf({ ownWeight, others }: OtherSites): number {
  return others.length === 0 ? 0 : others.reduce((sum, { weight }) => sum + weight, ownWeight)
}

/**
 * Asks a second full node if the first knows too little of the mesh, as it does after its restart.
 *
 * @returns undefined if none has answered
 */
export async function askCell(node: NodeContext, shape: Shape, stopped: AbortSignal): Promise<OtherSites | undefined> {
  const { libp2p } = node.network
  const connected = fullNodesOf(node, node.membership.self.cell).filter((one) => libp2p.getConnections(one).length > 0)
  // Sites begin at different full nodes, which spreads the load and limits what one of them can sway.
  const first = node.privateKey.publicKey.raw[0]!
  const request = { omega: shape.omega ?? 0, slotUs: shape.slotUs }
  let best: OtherSites | undefined
  for (let at = 0; at < Math.min(MAX_ASKED, connected.length); at++) {
    const peer = connected[(first + at) % connected.length]!
    const signal = anySignal([stopped, AbortSignal.timeout(TIMEOUT_MS)])
    try {
      const open = () => openStream(libp2p, peer, PHASES.id, { signal })
      const bytes = await callPeer(open, PHASES, request, { signal, maxBytes: othersCodec.maxBytes })
      const others = unpackOthers(othersCodec.decode(bytes))
      if (best === undefined || weightOf(others) > weightOf(best)) best = others
      if (weightOf(best) >= NEEDED_WEIGHT) break
    } catch (error) {
      node.log.forComponent('kairos:signals').debug('no phases from a full node', { code: codeOf(error) })
    }
  }
  return best
}
