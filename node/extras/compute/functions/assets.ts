// The static files of a version, which the node serves without running the script.
import { hash } from 'node:crypto'
import type { IncomingHttpHeaders } from 'node:http'
import { rangeOf } from '../../../base/http/preview.ts'
import { SNIFFED_BYTES, typeByContent, typeByName } from '../../files/gateway/index.ts'
import type { AssetFiles } from './routes.ts'

interface AssetAnswer {
  status: number
  headers: [name: string, value: string][]
  body: Buffer
}

const NOTHING = Buffer.alloc(0)

function pathOf({ pathname }: URL): string | undefined {
  try {
    return decodeURIComponent(pathname.slice(1)).normalize()
  } catch {
    return undefined
  }
}

export class Assets {
  readonly #files = new Map<string, { body: Buffer; type: string; etag: string }>()

  static async of(files: AssetFiles): Promise<Assets> {
    const assets = new Assets()
    for (const [path, file] of Object.entries(files)) {
      const body = 'text' in file ? Buffer.from(file.text) : Buffer.from(file.base64, 'base64')
      const type = typeByName(path) ?? (await typeByContent(body.subarray(0, SNIFFED_BYTES)))
      assets.#files.set(path.normalize(), { body, type, etag: `"${hash('sha256', body, 'base64url')}"` })
    }
    return assets
  }

  /** @returns undefined if the request names no file */
  answer(method: string, url: URL, asked: IncomingHttpHeaders = {}): AssetAnswer | undefined {
    const path = pathOf(url)
    if (path === undefined || (method !== 'GET' && method !== 'HEAD')) return undefined
    const name = path === '' || path.endsWith('/') ? `${path}index.html` : path
    const file = this.#files.get(name) ?? this.#files.get(`${name}.html`)
    if (file === undefined) {
      // The relative links of a directory's page need the slash.
      if (!this.#files.has(`${name}/index.html`)) return undefined
      return { status: 307, headers: [['location', `${url.pathname}/${url.search}`]], body: NOTHING }
    }
    const headers = Object.entries({ etag: file.etag, 'cache-control': 'public, max-age=0, must-revalidate' })
    if (asked['if-none-match']?.includes(file.etag)) return { status: 304, headers, body: NOTHING }
    const size = file.body.length
    const isSame = method === 'GET' && (asked['if-range'] ?? file.etag) === file.etag
    const range = rangeOf(isSame ? asked.range : undefined, size)
    if (range === 'outside') return { status: 416, headers: [['content-range', `bytes */${size}`]], body: NOTHING }
    headers.push(['content-type', file.type], ['accept-ranges', 'bytes'])
    if (range === undefined) return { status: 200, headers, body: file.body }
    const end = range.offset + range.length
    headers.push(['content-range', `bytes ${range.offset}-${end - 1}/${size}`])
    return { status: 206, headers, body: file.body.subarray(range.offset, end) }
  }
}
