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
  on('notificationclick', async ({ notification }) => {
    notification.close()
    const [open] = await clients.matchAll({ type: 'window' })
    await (open?.focus() ?? clients.openWindow(registration.scope))
  })
}
