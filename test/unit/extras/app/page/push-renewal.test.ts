import { expect } from 'chai'
import { renew } from '../../../../../node/extras/app/page/browser/push/subscription.ts'

const made = (endpoint: string) => ({ endpoint, toJSON: () => ({ keys: { p256dh: 'p', auth: 'a' } }) })

describe('a page with notifications', () => {
  const originals = Object.getOwnPropertyDescriptors(globalThis)
  const stored = new Map()
  let own
  const pushManager = { getSubscription: async () => own, subscribe: async () => (own = made('third')) }
  const serviceWorker = { ready: { pushManager }, getRegistration: async () => ({ pushManager }) }
  const browser = {
    Notification: { permission: 'granted' },
    navigator: { serviceWorker, locks: { request: (_, work) => work() } },
    localStorage: { getItem: (key) => stored.get(key), setItem: stored.set.bind(stored), removeItem() {} },
  }
  before(() => {
    for (const [name, value] of Object.entries(browser))
      Object.defineProperty(globalThis, name, { value, configurable: true })
  })
  after(() => {
    for (const name of Object.keys(browser))
      if (name in originals) Object.defineProperty(globalThis, name, originals[name])
      else delete globalThis[name]
  })

  it('gives the node a subscription that the browser has replaced or dropped, and no other', async () => {
    async function opened(subscription) {
      const steps = []
      own = subscription
      await renew(
        async (request) => (
          steps.push(`${request.step} ${request.subscription?.endpoint}`),
          { key: 'k', channel: null }
        ),
      )
      return steps.filter((step) => step.includes('subscribe'))
    }
    for (const same of [null, made('first'), made('first')]) expect(await opened(same)).to.eql([])
    expect(await opened(made('second'))).to.eql(['unsubscribe first', 'subscribe second'])
    expect(await opened(null)).to.eql(['unsubscribe second', 'subscribe third'])
  })
})
