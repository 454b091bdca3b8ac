import { storedAs } from './address.ts'
import { ApiError, isAway, refusalOf } from './api.ts'
import { t } from './words.ts'

/**
 * Content that the user created while the node did not answer. It is sent when the node is back. Sending it twice
 * stores it once, so a lost answer does no harm.
 */
const SENDERS = {
  file: async (body: Response, name: string) => (await import('./rooms/content/upload.ts')).sendKept(body, name),
  session: async (body: Response) => (await import('./rooms/practice/memory.ts')).sendKept(body),
}

const CACHE = storedAs('outbox')
const NAME = 'x-name'

interface Waiting {
  /** Its path in the browser's cache. */
  path: string
  name: string
  /** Why the node did not take it. */
  error: ApiError | undefined
}

class Outbox extends EventTarget {
  waiting: Waiting[] = []

  /**
   * @param about - headers that its sender needs
   * @throws {ApiError} where the browser cannot keep it
   */
  async add(kind: keyof typeof SENDERS, name: string, body: Blob, about: Record<string, string> = {}): Promise<void> {
    const path = `/${kind}/${crypto.randomUUID?.()}`
    try {
      const cache = await caches.open(CACHE)
      await cache.put(path, new Response(body, { headers: { ...about, [NAME]: encodeURIComponent(name) } }))
    } catch {
      throw new ApiError('E_NODE_UNREACHABLE', t('The node does not answer, and the browser cannot queue this change.'))
    }
    this.#tell([...this.waiting, { path, name, error: undefined }])
  }

  /** Sends the queued items oldest first, including those that an earlier page left. */
  async send(): Promise<void> {
    if (!('caches' in globalThis)) return
    // If several pages are open, only one sends.
    await navigator.locks.request(CACHE, { ifAvailable: true }, async (lock) => {
      if (lock !== null) await this.#sendAll(await caches.open(CACHE))
    })
  }

  async #sendAll(cache: Cache): Promise<void> {
    const all = await Promise.all(
      (await cache.keys()).map(async ({ url }) => {
        const path = new URL(url).pathname
        const body = (await cache.match(path))!
        return { path, body, name: decodeURIComponent(body.headers.get(NAME) ?? '') }
      }),
    )
    this.#tell(all.map(({ path, name }) => ({ path, name, error: undefined })))
    for (const { path, body, name } of all) {
      const others = () => this.waiting.filter((other) => other.path !== path)
      try {
        await SENDERS[path.split('/')[1] as keyof typeof SENDERS](body, name)
        await cache.delete(path)
        this.#tell(others())
      } catch (error) {
        if (isAway(error)) return
        this.#tell([...others(), { path, name, error: refusalOf(error) }])
      }
    }
  }

  async forget({ path }: Waiting): Promise<void> {
    await (await caches.open(CACHE)).delete(path)
    this.#tell(this.waiting.filter((one) => one.path !== path))
  }

  #tell(waiting: Waiting[]): void {
    this.waiting = waiting
    this.dispatchEvent(new Event('change'))
  }
}

export const outbox = new Outbox()
