import { z } from 'zod'

const base64url = (length: number) => z.string().regex(new RegExp(`^[\\w-]{${length}}$`))

/** What a browser's `PushSubscription` holds. */
const subscription = z.strictObject({
  endpoint: z.string().max(2048).describe('The address at the push service'),
  p256dh: base64url(87).describe('The browser’s public key, in base64url'),
  auth: base64url(22).describe('The authentication secret, in base64url'),
})
export type Subscription = z.output<typeof subscription>

export const pushRequest = z.strictObject({
  step: z.enum(['prepare', 'subscribe', 'show', 'unsubscribe']).describe('Every step but prepare needs a subscription'),
  subscription: subscription.exactOptional(),
})
export type PushRequest = z.output<typeof pushRequest>

export const pushAnswer = z.object({
  key: z.string().nullable().describe('The public VAPID key in base64url, or null before the first prepare'),
  channel: z.string().nullable().describe('The channel that leads to this subscription, if there is one'),
  getsAlerts: z.boolean().describe('Whether the asking member may read alerts'),
})
export type PushAnswer = z.output<typeof pushAnswer>
