import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import type { Socket } from 'node:net'
import { steadyClock, type WallClock } from '../../../base/host/wall-clock.ts'
import type { Caller, Credentials } from '../../../base/http/caller.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'

/** A browser stays signed in for this long, even across restarts of the node. */
const SESSION_MS = 30 * 86_400_000
/** The oldest codes go first. */
const MAX_CODES = 64
const KEY = 'key'

export type Right = 'read' | 'admin'

/**
 * Tracks signed-in browsers. A cookie states its rights and expiry under a secret of this node, so nothing is stored
 * per session, and a new secret ends all sessions.
 */
export class Sessions {
  readonly #store: Pick<Sublevel, 'get' | 'put'>
  readonly #codes = new Map<string, { right: Right; until: number }>()
  readonly #cookie: string
  /** The connections of signed-in browsers, which can watch events indefinitely. */
  readonly #connections = new Set<Socket>()
  readonly #clock: WallClock
  #key: Uint8Array = randomBytes(32)
  /** Signs the sessions that begin while the clock is unconfirmed. Their expiry may be years too late, so they end with the unconfirmed span. */
  #unconfirmedClockKey: Uint8Array = randomBytes(32)

  /** @param peerId - names the cookie, since a browser sends those of one port of a machine to all others */
  constructor(store: Pick<Sublevel, 'get' | 'put'>, peerId: string, clock = steadyClock()) {
    this.#clock = clock
    this.#store = store
    this.#cookie = `kairos-${peerId.slice(-12)}`
  }

  async start(): Promise<void> {
    const kept = await this.#store.get(KEY)
    if (kept === undefined) await this.endAll()
    else this.#key = kept
  }

  /** @param asking - the caller's connection, which stays open so that it receives the answer */
  async endAll(asking?: Socket | null): Promise<void> {
    const key = randomBytes(32)
    await this.#store.put(KEY, key)
    this.#key = key
    this.endUnconfirmed()
    for (const connection of this.#connections) if (connection !== asking) connection.destroy()
  }

  /** Call this when an unconfirmed span begins or ends. */
  endUnconfirmed(): void {
    this.#unconfirmedClockKey = randomBytes(32)
    this.#codes.clear()
  }

  /** @returns a single-use code for one browser */
  code(right: Right, until: number): string {
    const [oldest] = this.#codes.keys()
    if (this.#codes.size >= MAX_CODES && oldest !== undefined) this.#codes.delete(oldest)
    const code = randomBytes(18).toString('base64url')
    this.#codes.set(code, { right, until })
    return code
  }

  /** @returns the right that the code grants, on its first use only */
  redeem(code: string): Right | undefined {
    const found = this.#codes.get(code)
    this.#codes.delete(code)
    return found !== undefined && found.until > this.#clock.latest() ? found.right : undefined
  }

  /** @returns the header that makes a browser remember that it is signed in */
  cookieFor(right: Right, isSecure: boolean): string {
    const claim = `${right}.${this.#clock.latest() + SESSION_MS}`
    const flags = `Path=/; HttpOnly; SameSite=Strict; Max-Age=${SESSION_MS / 1000}${isSecure ? '; Secure' : ''}`
    const signature = sign(this.#clock.isUnconfirmed ? this.#unconfirmedClockKey : this.#key, claim)
    return `${this.#cookie}=${claim}.${signature}; ${flags}`
  }

  /** Authenticates by the cookie, but only requests that open the page or that the page itself makes. */
  admit({ method, headers, socket }: Credentials): Caller | undefined {
    if (!isFromPage(method, headers)) return undefined
    const { cookie = '' } = headers
    const pair = cookie.split(/; */).find((pair) => pair.startsWith(`${this.#cookie}=`))
    const [, right, until, signature = ''] = /=(read|admin)\.(\d{1,16})\.([\w-]{43})$/.exec(pair ?? '') ?? []
    if (right === undefined || Number(until) < this.#clock.latest()) return undefined
    const isBy = (key: Uint8Array): boolean =>
      timingSafeEqual(Buffer.from(signature), Buffer.from(sign(key, `${right}.${until}`)))
    if (!isBy(this.#key) && !(this.#clock.isUnconfirmed && isBy(this.#unconfirmedClockKey))) return undefined
    if (socket !== undefined) this.#remember(socket)
    return { name: 'page', right: right as Right }
  }

  #remember(connection: Socket): void {
    if (this.#connections.has(connection)) return
    this.#connections.add(connection)
    connection.once('close', () => this.#connections.delete(connection))
  }
}

function sign(key: Uint8Array, claim: string): string {
  return createHmac('sha256', key).update(claim).digest('base64url')
}

/**
 * A browser also sends the cookie for pages on other ports of this host, and the guard lets those pass. Over plain HTTP
 * from another machine it sends no `Sec-Fetch-Site`, so then `Origin` or `Referer` must name this host and port.
 */
function isFromPage(method: string | undefined, headers: Credentials['headers']): boolean {
  const { host, origin, referer, 'sec-fetch-site': site } = headers
  if (method !== 'GET' && origin === undefined) return false
  if (site !== undefined) return site === 'same-origin' || site === 'none'
  return host !== undefined && URL.parse(origin ?? referer ?? '')?.host === host.toLowerCase()
}
