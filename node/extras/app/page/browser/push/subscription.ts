import type { PushAnswer, PushRequest, Subscription } from '../../../../ops/channels/index.ts'
import { storedAs } from '../address.ts'

/** The subscription that the node was last given. It is stored while notifications are on. */
const GIVEN = storedAs('push')

type Call = (request: PushRequest) => Promise<PushAnswer>

export function remember(subscription: Subscription | undefined): void {
  if (subscription === undefined) localStorage.removeItem(GIVEN)
  else localStorage.setItem(GIVEN, JSON.stringify(subscription))
}

export async function ownSubscription(): Promise<PushSubscription | undefined> {
  if (Notification.permission !== 'granted') return undefined
  const registration = await navigator.serviceWorker.getRegistration()
  return (await registration?.pushManager.getSubscription()) ?? undefined
}

export function plain(subscription: PushSubscription): Subscription {
  const { p256dh = '', auth = '' } = subscription.toJSON().keys ?? {}
  return { endpoint: subscription.endpoint, p256dh: p256dh.replaceAll('=', ''), auth: auth.replaceAll('=', '') }
}

/**
 * Gives the node a new subscription if the browser has replaced or dropped the last one. An unchanged subscription is
 * not given again, because an operator may have removed its channel.
 */
export async function renew(call: Call): Promise<void> {
  if (globalThis.Notification?.permission === 'granted') await navigator.locks.request(GIVEN, () => renewAlone(call))
}

async function renewAlone(call: Call): Promise<void> {
  const given = JSON.parse(localStorage.getItem(GIVEN) ?? 'null') as Subscription | null
  let own = await ownSubscription()
  if (given === null) return remember(own && plain(own))
  if (own !== undefined && JSON.stringify(plain(own)) === JSON.stringify(given)) return
  const { key } = await call({ step: 'prepare' })
  const { pushManager } = await navigator.serviceWorker.ready
  own ??= await pushManager.subscribe({ userVisibleOnly: true, applicationServerKey: key })
  const subscription = plain(own)
  // This frees the channel's name for the new subscription.
  await call({ step: 'unsubscribe', subscription: given })
  if ((await call({ step: 'show', subscription })).channel === null) await call({ step: 'subscribe', subscription })
  remember(subscription)
}
