// A browser that is a light member, such as a phone, subscribes through a full node of its cell.
import { PUSH, pushAnswerCodec } from '../../../../protocols/push/index.ts'
import { serveCalls } from '../../../../protocols/shared/call.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { TokenBuckets } from '../../../../protocols/shared/token-bucket.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { isOfCell } from '../../../mesh/membership/index.ts'
import type { Browsers } from './browsers.ts'

/** Each attempt makes this node send a request to an address that the member has chosen. */
const ATTEMPTS = { ratePerSecond: 1 / 60, burst: 5 }

export function serveLightClients({ network, membership }: NodeContext, browsers: Browsers, stopped: AbortSignal) {
  const attempts = new TokenBuckets(1024)
  return serveCalls(
    network.libp2p,
    PUSH,
    async (request, peer, signal) => {
      if (!isOfCell(membership, peer, ['light']))
        throw new CodedError('E_FORBIDDEN', `only the devices of cell ${membership.self.cell} get its notifications`)
      if (request.step === 'subscribe' && !attempts.take(peer.toString(), ATTEMPTS, performance.now()))
        throw new CodedError('E_CHANNEL_LIMIT', 'this device has turned notifications on too often', {
          hint: 'try again in a minute',
        })
      return pushAnswerCodec.encode(await browsers.answer(request, peer.toString(), signal))
    },
    stopped,
  )
}
