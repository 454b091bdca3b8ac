import type { CDPSession, Page } from 'playwright-core'

/** An event a second, given in steps of ten. */
const [STEPS, STEP_MS] = [360, 10_000]

/** In place of the stream of the node: an hour of events need not take one. */
const STREAM = `window.EventSource = class extends EventTarget {
  readyState = 1
  constructor() {
    super()
    window.stream = this
    setTimeout(() => this.dispatchEvent(new Event('open')))
  }
  close() {}
}`

/**
 * Lets an hour pass in the first room of the page, on a clock of its own.
 *
 * @returns MB that the page's objects take before and after it
 */
export async function hourOfEvents(page: Page): Promise<{ before: number; after: number }> {
  const debug = await page.context().newCDPSession(page)
  await page.addInitScript(STREAM)
  await page.clock.install()
  await page.reload()
  await page.locator('.says h1').waitFor()
  await page.clock.runFor(STEP_MS)
  const before = await heap(debug)
  for (let step = 0; step < STEPS; step++) {
    await page.evaluate(`for (let k = 0; k < ${STEP_MS / 1000}; k++) {
      const type = k === 0 ? 'epoch' : k === 1 ? 'pin' : 'coherence'
      const data = JSON.stringify({ cursor: ${step} * 10 + k, time: Date.now(), type, data: {} })
      window.stream.dispatchEvent(new MessageEvent(type, { data }))
    }`)
    await page.clock.fastForward(STEP_MS)
  }
  return { before, after: await heap(debug) }
}

async function heap(debug: CDPSession): Promise<number> {
  await debug.send('HeapProfiler.collectGarbage')
  return (await debug.send('Runtime.getHeapUsage')).usedSize / 1e6
}
