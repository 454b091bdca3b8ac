import { createReadStream } from 'node:fs'
import { readFile, stat } from 'node:fs/promises'
import { extname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import type { PublicHandler } from '../../../base/host/feature.ts'
import { isAccepted } from '../../../base/http/media-type.ts'
import { noRoute } from '../../../base/http/router.ts'
import { Reply } from '../../../base/http/reply.ts'

/** `npm install` builds the files of each page into a folder here. In the package, the code is in `dist` too. */
const DIST = new URL(import.meta.url.endsWith('.ts') ? '../../../../dist/' : '../../../../', import.meta.url)

/** The page of the API, or the one that the public port serves to phones. */
type Page = 'page' | 'phone'

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
  '.webmanifest': 'application/manifest+json',
}

/** The light node may open WebSockets to members at any address. The page itself may not, and neither may a phone. */
const LIGHT = 'light.js'

/** The page may run only its own files and contact only its own node. Inline scripts do not run. */
const headersOf = (name: string, page: Page) => ({
  'cache-control': 'no-cache',
  'content-security-policy': [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self' blob:",
    page === 'phone' ? 'media-src blob:' : "media-src 'self'",
    name === LIGHT && page === 'page' ? 'connect-src ws: wss:' : "connect-src 'self'",
    "manifest-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
    'trusted-types lit-html kairos-light service-worker',
  ].join('; '),
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  // The cookie admits a GET by its Referer where the browser sends no Sec-Fetch-Site.
  'referrer-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
  vary: 'accept-encoding',
})

/** The service worker is in `/page/`, but serves the page one level up when the node is down. */
const WORKER = 'service-worker.js'
const FOR_ALL = { 'service-worker-allowed': '../' }

/** A stranger who does not read an answer must not keep a larger file in memory. */
const MAX_WHOLE_BYTES = 65_536

type Header = (name: string) => string | undefined

/** @throws {CodedError} E_NO_ROUTE, E_PAGE_MISSING */
export async function pageFile(name: string, header: Header, page: Page = 'page'): Promise<Reply> {
  const type = TYPES[extname(name)]
  if (type === undefined || !/^\w[\w.-]{0,99}$/.test(name)) throw noRoute()
  const isPacked = isAccepted(header('accept-encoding'), 'gzip')
  const path = fileURLToPath(new URL(`${page}/${name}${isPacked ? '.gz' : ''}`, DIST))
  try {
    const { size, mtimeMs } = await stat(path)
    const etag = `"${size}-${Math.round(mtimeMs)}"`
    const headers = { ...headersOf(name, page), ...(name === WORKER ? FOR_ALL : {}), etag, 'content-type': type }
    if (header('if-none-match') === etag) return new Reply(304, headers)
    const body = page === 'phone' && size > MAX_WHOLE_BYTES ? createReadStream(path) : await readFile(path)
    return new Reply(200, isPacked ? { ...headers, 'content-encoding': 'gzip' } : headers, body)
  } catch (error) {
    if (codeOf(error) !== 'ENOENT') throw error
    if (name !== 'index.html') throw noRoute()
    throw new CodedError('E_PAGE_MISSING', 'the files of the page are not there', {
      hint: 'make them with `npm install` in the checkout, with its development dependencies',
      cause: error,
    })
  }
}

/** The public port serves these files and nothing that a user has made. */
export const phoneFile: PublicHandler = async ({ path, header }) => {
  if (path !== '/' && !path.startsWith('/page/')) throw noRoute()
  return pageFile(path === '/' ? 'index.html' : path.slice('/page/'.length), header, 'phone')
}
