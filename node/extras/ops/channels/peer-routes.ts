// This code also runs in a browser.
import { definePeerRoute } from '../../../base/http/peer-route.ts'
import { pushAnswer, pushRequest } from './push/schemas.ts'

/** `subscribe` stores a subscription only if the push service accepts a first message, and replaces the member's earlier one. */
export const setUpMemberPush = definePeerRoute({
  name: 'channels/push',
  from: 'cell',
  need: ['folder.sync', 'alert.read'],
  isRepeatable: true,
  maxBytes: 4096,
  maxAnswerBytes: 512,
  summary: 'Turns notifications on or off for a browser that is a member, such as a phone.',
  params: pushRequest,
  answers: { document: pushAnswer },
})
