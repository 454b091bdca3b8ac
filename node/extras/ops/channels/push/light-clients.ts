// A browser that is a light member, such as a phone, subscribes through a full node of its cell.
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { TokenBuckets } from '../../../../../protocols/shared/token-bucket.ts'
import { servePeer } from '../../../../base/http/peer-route.ts'
import type { Handler } from '../../../../base/http/serve.ts'
import { setUpMemberPush } from '../peer-routes.ts'
import type { Browsers } from './browsers.ts'

/** Each attempt makes this node send a request to an address that the member has chosen. */
const ATTEMPTS = { ratePerSecond: 1 / 60, burst: 5 }

export function serveLightClients(browsers: Browsers): Handler {
  const attempts = new TokenBuckets(1024)
  return servePeer(setUpMemberPush, ({ params, signal }, { peerId }) => {
    if (params.step === 'subscribe' && !attempts.take(peerId, ATTEMPTS, performance.now()))
      throw new CodedError('E_CHANNEL_LIMIT', 'this device has turned notifications on too often', {
        hint: 'try again in a minute',
      })
    return browsers.answer(params, peerId, signal)
  })
}
