import './polyfills.ts'
import { handlePush } from './push/worker.ts'

/** The build inserts the list of the page's files, and a value that changes when any of them does. */
declare const FILES: readonly string[]
declare const BUILD: string

/** TypeScript cannot load the types of pages and of service workers together. */
interface Worker extends EventTarget {
  skipWaiting(): Promise<void>
  clients: { claim(): Promise<void> }
}
interface Asked extends Event {
  waitUntil(work: Promise<unknown>): void
  request: Request
  respondWith(answer: Promise<Response>): void
}

const worker = globalThis as unknown as Worker
/** The path of the page: `/`, or a prefix behind a proxy. */
const BASE = new URL('..', location.href).pathname
const PATHS = FILES.map((file) => BASE + file)
const LIGHT = `${BASE}page/light.js`
const PAGES = BASE === '/' ? 'page-' : `${BASE} page-`
/** A machine that is down does not even refuse connections. The timeout is waited for once, and not for each file. */
const [TIMEOUT_MS, SILENT_MS] = [3000, 10_000]
let silentUntil = 0

const on = (type: string, listener: (event: Asked) => void) => worker.addEventListener(type, listener as EventListener)

handlePush(worker)
on('install', (event) => event.waitUntil(install()))
on('activate', (event) => event.waitUntil(activate()))
on('fetch', (event) => {
  const { method, url } = event.request
  const path = new URL(url).pathname
  if (method === 'GET' && (path === BASE || path.startsWith(`${BASE}page/`)))
    event.respondWith(answer(event.request, path))
})

/** Caches the whole page, including rooms that have not been opened yet. */
async function install(): Promise<void> {
  const cache = await caches.open(PAGES + BUILD)
  const headers = { accept: 'text/html' }
  await cache.addAll(
    PATHS.map((path) => new Request(path, { cache: 'no-cache', ...(path === BASE ? { headers } : {}) })),
  )
  // A browser that is a node has loaded its script before this version was installed, and needs it without the node.
  if (await caches.match(LIGHT, { ignoreVary: true })) await cache.add(new Request(LIGHT, { cache: 'no-cache' }))
  await worker.skipWaiting()
}

async function activate(): Promise<void> {
  const old = (await caches.keys()).filter((name) => name.startsWith(PAGES) && name !== PAGES + BUILD)
  await Promise.all(old.map((name) => caches.delete(name)))
  await worker.clients.claim()
}

/** While the node answers, every file comes from it, so a new version appears at once. */
async function answer(request: Request, path: string): Promise<Response> {
  const cache = await caches.open(PAGES + BUILD)
  const kept = await cache.match(path, { ignoreVary: true })
  if (kept !== undefined && Date.now() < silentUntil) return kept
  const fromNode = fetch(request)
  const { promise: late, resolve } = Promise.withResolvers<undefined>()
  const timer = setTimeout(() => {
    silentUntil = Date.now() + SILENT_MS
    resolve(undefined)
  }, TIMEOUT_MS)
  const first = await Promise.race([fromNode.catch(() => undefined), late])
  clearTimeout(timer)
  // Files that few browsers need, such as the light node and the palace's picture, are cached on first use.
  if (first?.ok && !PATHS.includes(path)) await cache.put(path, first.clone())
  // A proxy answers in place of a node that is away.
  if (kept !== undefined && first !== undefined && first.status >= 502) return kept
  return first ?? kept ?? fromNode
}
