import { plain } from './subscription.ts'

/** TypeScript cannot load the types of pages and of service workers together. */
interface Scope extends EventTarget {
  registration: ServiceWorkerRegistration
  clients: {
    matchAll(options: { type: 'window' }): Promise<{ focus(): Promise<unknown> }[]>
    openWindow(url: string): Promise<unknown>
  }
}
interface Pushed extends Event {
  waitUntil(work: Promise<unknown>): void
  data: { json(): { id: string; title: string; text: string } } | null
  notification: Notification
  oldSubscription?: PushSubscription | null
  newSubscription?: PushSubscription | null
}

const OPEN_AGAIN = navigator.language.startsWith('de')
  ? 'Kairos öffnen, damit weiter Benachrichtigungen ankommen.'
  : 'Open Kairos to go on getting notifications.'

/** It fails on a phone, which reaches its node only while the page is open. The page then renews the subscription. */
async function replace(
  { pushManager, scope }: ServiceWorkerRegistration,
  old?: PushSubscription | null,
  made?: PushSubscription | null,
): Promise<void> {
  const tell = async (step: string, subscription: PushSubscription): Promise<void> => {
    const body = JSON.stringify({ step, subscription: plain(subscription) })
    const headers = { 'content-type': 'application/json' }
    const { ok } = await fetch(`${scope}api/v1/channels/push`, { method: 'POST', headers, body })
    if (!ok) throw new Error('the node has refused')
  }
  const own = made ?? (await pushManager.subscribe(old?.options))
  if (old) await tell('unsubscribe', old)
  await tell('subscribe', own)
}

/** Makes a service worker show each message of the cell as a notification. A click on it opens the page. */
export function handlePush(worker: EventTarget): void {
  const { registration, clients } = worker as Scope
  const on = (type: string, listener: (event: Pushed) => Promise<unknown>): void =>
    worker.addEventListener(type, (event) => (event as Pushed).waitUntil(listener(event as Pushed)))
  on('push', async ({ data }) => {
    if (data === null) return
    const { id, title, text } = data.json()
    // A message that was delivered twice replaces its first copy.
    await registration.showNotification(title, { body: text, tag: id })
  })
  on('pushsubscriptionchange', ({ oldSubscription, newSubscription }) =>
    replace(registration, oldSubscription, newSubscription).catch(() =>
      registration.showNotification('Kairos', { body: OPEN_AGAIN, tag: 'renew' }),
    ),
  )
  on('notificationclick', async ({ notification }) => {
    notification.close()
    const [open] = await clients.matchAll({ type: 'window' })
    await (open?.focus() ?? clients.openWindow(registration.scope))
  })
}
