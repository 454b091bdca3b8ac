import { readdir, stat } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import type { CDPSession, Page } from 'playwright-core'
import { buildPage } from '../../bootstrap/build/page.js'
import type { CoherenceDocument } from '../../node/sensing/coherence/schemas.ts'
import { findChromium, startChromium } from '../browser/chromium.ts'
import { firstLoadBytes, MAX_FIRST_LOAD_BYTES } from '../helpers/api/first-load.ts'
import { endpointOf } from '../helpers/keys/etcd-client.ts'
import { hourOfEvents } from '../helpers/sensing/hour-of-events.ts'
import { manyPeers, OVERVIEW, overviewAt } from '../helpers/network/many-peers.ts'
import { Stage } from '../helpers/processes.ts'
import { post } from './cell/cell-load.ts'
import { quantile, type Figure, type Report } from './figure.ts'
import { linkMemory } from './file-link.ts'

const BUILT = fileURLToPath(new URL('../../dist/page/', import.meta.url))
const VISITS = 15
const NODES = 100
const WATCHED_MS = 5000
/** When the first room has said whether all is well, and that is painted. */
const PAINTED = `window.painted = new Promise((resolve) => {
  const look = () => {
    if (document.querySelector('.says h1') === null) return requestAnimationFrame(look)
    requestAnimationFrame(() => setTimeout(() => resolve(performance.now())))
  }
  requestAnimationFrame(look)
})`
const UPDATES = 15
const UPDATE_PAUSE_MS = 400
/** When the list of registers has painted this text. */
const shown = (text: string) => `void (window.shown = new Promise((resolve) => {
  const list = document.querySelector('register-list')
  new MutationObserver((_, observer) => {
    if (!list.textContent.includes('${text}')) return
    observer.disconnect()
    requestAnimationFrame(() => setTimeout(() => resolve(Date.now())))
  }).observe(list, { subtree: true, childList: true, characterData: true })
}))`
const FRAMES = `new Promise((resolve) => {
  let frames = 0
  const from = performance.now()
  const next = (now) => (now - from < ${WATCHED_MS} ? requestAnimationFrame(next, frames++) : resolve((frames * 1000) / (now - from)))
  requestAnimationFrame(next)
})`

export interface Visit {
  chromium: string
  stage: Stage
  page: Page
  debug: CDPSession
}

/** The page as a browser has it: how soon, how large, how smooth, and whether it grows. */
export async function benchPage(): Promise<Report> {
  const figures = await withPage(async (visit) => [
    ...(await sizes()),
    ...(await paint(visit)),
    await smoothness(visit.page),
    ...(await growth(visit.page)),
    await linkMemory(visit.chromium),
  ])
  const remarks = [
    `Size: all rooms, gzip, as the node sends them; the light node is loaded only by who joins with the browser. First useful paint: the median of ${VISITS} visits of a headless Chromium without a cache, from the beginning of the navigation until the first room says whether all is well. Frames: the room Mesh with ${NODES} nodes whose hands turn, for ${WATCHED_MS / 1000} s, without a GPU. Memory: the JavaScript heap after a collection, with the same nodes, before and after an hour of a virtual clock with an event a second.`,
  ]
  return { figures, remarks }
}

export async function withPage(measure: (visit: Visit) => Promise<Figure[]>): Promise<Figure[]> {
  const chromium = findChromium()
  if (chromium === undefined) throw new Error('no Chromium on the PATH: apt install chromium')
  await buildPage()
  const stage = await Stage.open()
  await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
  // As a person runs it: not in the process that measures.
  await stage.runApart('one')
  const browser = await startChromium(chromium)
  try {
    const page = await browser.newPage()
    await page.goto((await stage.did('one', ['ui', '--no-open'])).trim())
    await page.locator('.says h1').waitFor()
    return await measure({ chromium, stage, page, debug: await browser.newCDPSession(page) })
  } finally {
    await browser.close()
    await stage.close()
  }
}

async function sizes(): Promise<Figure[]> {
  const names = (await readdir(BUILT)).filter((name) => name.endsWith('.gz'))
  const sizeOf = async (wanted: string[]) =>
    (await Promise.all(wanted.map(async (name) => (await stat(BUILT + name)).size))).reduce((a, b) => a + b, 0) / 1000
  return [
    {
      name: 'the page, compressed',
      value: await sizeOf(names.filter((name) => !/^(light\.|scene-|viewer\.)/.test(name))),
      unit: 'kB',
      target: '≤ 200',
    },
    {
      name: 'of that, what the first room needs',
      value: (await firstLoadBytes()) / 1000,
      unit: 'kB',
      target: `≤ ${MAX_FIRST_LOAD_BYTES / 1000}`,
    },
    {
      name: 'the picture of the palace, compressed',
      value: await sizeOf(names.filter((name) => name.startsWith('scene-'))),
      unit: 'kB',
    },
    { name: 'the light node, compressed', value: await sizeOf(['light.js.gz']), unit: 'kB', target: '≤ 340' },
    {
      name: 'the viewer of a link, compressed',
      value: await sizeOf(names.filter((name) => name.startsWith('viewer.'))),
      unit: 'kB',
      target: '≤ 20',
    },
  ]
}

export async function paint({ page, debug }: Visit): Promise<Figure[]> {
  await debug.send('Network.enable')
  await debug.send('Network.setCacheDisabled', { cacheDisabled: true })
  await debug.send('Network.setBypassServiceWorker', { bypass: true })
  await page.addInitScript(PAINTED)
  const times: number[] = []
  for (let visit = 0; visit < VISITS; visit++) {
    await page.reload()
    times.push(await page.evaluate<number>('window.painted'))
  }
  return [
    { name: 'first useful paint on loopback, median', value: quantile(times, 0.5), unit: 'ms', target: '≤ 500' },
    { name: 'first useful paint on loopback, worst', value: Math.max(...times), unit: 'ms' },
  ]
}

/** From a write by another program until the open page has painted it. Both processes read the same clock. */
export async function fieldUpdate({ stage, page }: Visit): Promise<Figure> {
  const { url, token } = await endpointOf(stage.path('one'))
  const set = (value: string) =>
    post(`${url}/api/v1/registers/set`, { key: 'field/state', value }, { authorization: `Bearer ${token}` })
  await stage.did('one', ['space', 'create', 'field'])
  await set('first')
  await page.getByRole('link', { name: 'Data', exact: true }).click()
  await page.locator('register-list').getByText('first').waitFor()
  const times: number[] = []
  while (times.length < UPDATES) {
    const value = `update ${times.length}.`
    await page.evaluate(shown(value))
    await delay(UPDATE_PAUSE_MS)
    const began = Date.now()
    await set(value)
    times.push((await page.evaluate<number>('window.shown')) - began)
  }
  return { name: 'the page shows a changed register, median', value: quantile(times, 0.5), unit: 'ms', target: '≤ 100' }
}

async function smoothness(page: Page): Promise<Figure> {
  const peers = manyPeers(NODES - 1)
  await page.route(OVERVIEW, (route) => route.fulfill({ json: overviewAt(route.request().url(), peers) }))
  await page.route('**/api/v1/coherence', async (route) => {
    const coherence = (await (await route.fetch()).json()) as CoherenceDocument
    const reports = peers.map(({ peerId }, k) => ({
      peerId,
      state: 'fresh',
      t: [Math.cos(k), Math.sin(k)],
      magnitudeSquared: 0.8,
      collapsed: true,
      dissents: false,
    }))
    await route.fulfill({ json: { ...coherence, reports } })
  })
  await page.reload()
  await page
    .locator('mesh-picture .node')
    .nth(NODES - 1)
    .waitFor({ state: 'attached' })
  const value = await page.evaluate<number>(FRAMES)
  // A screen shows 60, and a clock is never exact.
  return { name: `frames a second with ${NODES} nodes`, value, unit: '1/s', target: '≥ 59' }
}

async function growth(page: Page): Promise<Figure[]> {
  const { before, after } = await hourOfEvents(page)
  return [
    { name: 'memory after an hour of events', value: after, unit: 'MB', target: '≤ 60' },
    { name: 'of that, since the beginning', value: after - before, unit: 'MB' },
  ]
}
