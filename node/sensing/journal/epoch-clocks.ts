import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { describeClocks } from '../../mesh/chain/index.ts'
import type { MemoryDocument } from './schemas.ts'

/** Adds the clocks from the epoch that a state names. The entry has no field for them. */
export async function withClocks<State extends { height?: number | undefined }>(
  { chain, membership }: Pick<NodeContext, 'chain' | 'membership'>,
  state: State,
): Promise<State & Pick<MemoryDocument, 'clocks' | 'hasSensors'>> {
  const header = state.height ? await chain.findHeader(state.height) : undefined
  if (header?.clocks === undefined) return state
  const named = (key: Uint8Array) => ({
    peerId: peerIdOf(key),
    name: membership.recall(peerIdOf(key))?.name ?? peerIdOf(key),
  })
  return { ...state, clocks: describeClocks(header.clocks, { named }), hasSensors: header.decision.reportingWeight > 0 }
}
