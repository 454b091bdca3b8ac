import type { PeerId } from '@libp2p/interface'
import { PUSH, pushAnswerCodec, type PushAnswer, type PushRequest } from '../../../../protocols/push/index.ts'
import { callPeer } from '../../../../protocols/shared/call.ts'
import { openFeatureStream } from '../../../mesh/membership/index.ts'
import type { Network } from '../../../mesh/network/index.ts'

/** Asks a full node of this light member's cell. This code also runs in a browser. */
export async function askPush(
  network: Network,
  peer: PeerId,
  request: PushRequest,
  signal: AbortSignal,
): Promise<PushAnswer> {
  const open = (ended: AbortSignal) => openFeatureStream({ network }, peer, { id: PUSH.id, topic: 'push' }, ended)
  return pushAnswerCodec.decode(await callPeer(open, PUSH, request, { signal, maxBytes: pushAnswerCodec.maxBytes }))
}
