import { hasSensors } from '../../../consensus/chain/headline.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { describeClocks, describeTGlobal } from '../../mesh/chain/index.ts'
import type { MemoryDocument } from './schemas.ts'

/** Adds the clocks from the epoch that a state names, and its headline if the entry is too old to have one. */
export async function withClocks<State extends { height?: number | undefined }>(
  { chain, membership }: Pick<NodeContext, 'chain' | 'membership'>,
  state: State,
): Promise<State & Pick<MemoryDocument, 'clocks' | 'hasSensors' | 'tGlobal'>> {
  const header = state.height ? await chain.findHeader(state.height) : undefined
  if (header === undefined) return state
  const headed = { tGlobal: describeTGlobal(header), ...state }
  if (header.clocks === undefined) return headed
  const named = (key: Uint8Array) => ({
    peerId: peerIdOf(key),
    name: membership.recall(peerIdOf(key))?.name ?? peerIdOf(key),
  })
  return { ...headed, clocks: describeClocks(header.clocks, { named }), hasSensors: hasSensors(header) }
}
