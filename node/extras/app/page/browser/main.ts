import { html, nothing, type TemplateResult } from 'lit'
import { addressOf } from './address.ts'
import type { endSessions, PageSession, showSession, signIn } from '../routes.ts'
import { Action } from './action.ts'
import './away.ts'
import { ApiError, get, isAway, post, refusalOf, send } from './api.ts'
import { events } from './events.ts'
import { forgetAll, keep, recall, startKeeping } from './kept.ts'
import './light/link.ts'
import { problem, type Room } from './room.ts'
import { loadRoom, ROOMS, SEARCH } from './rooms.ts'
import { locale, t } from './words.ts'
import { PageElement } from './element.ts'

/** The paths that the features declare as their `rooms`. The build fills them in. */
declare const DECLARED_ROOMS: readonly string[]
const MENU = ROOMS.filter(({ path }) => DECLARED_ROOMS.includes(path))
const AGAIN_MS = 2000
const RENEW_MS = 86_400_000
/** The start of the fragment in an address that signs a browser in. The address of a room may follow the code. */
const CODE = '#code='

const roomStyles = new Promise((done) => {
  const link = { rel: 'stylesheet', href: addressOf('/page/rooms.css'), onload: done, onerror: done }
  document.head.append(Object.assign(document.createElement('link'), link))
})

/** The frame around the rooms. It shows who is signed in, the current room, and whether the node answers. */
class KairosPage extends PageElement {
  static override properties = { session: { state: true }, error: { state: true }, room: { state: true } }
  declare session: PageSession | undefined
  declare error: ApiError | undefined
  declare room: Room | undefined
  #path = ''
  /** It differs from `#path` while the next room loads. */
  #shownPath = ''
  #isAsking = false
  readonly #signingOut = new Action(this)

  override connectedCallback(): void {
    super.connectedCallback()
    window.addEventListener('hashchange', () => void (location.hash.startsWith(CODE) ? this.#open() : this.#enter()))
    // The node is gone, or has signed this browser out.
    events.addEventListener('change', () => events.lostSince !== undefined && void this.#open())
    // The room loads while the session is being requested.
    loadRoom(here()).catch(() => undefined)
    void this.#open()
    setInterval(() => this.session !== undefined && void renewSession(), RENEW_MS)
  }

  /** Waits until the node says who is signed in. Without the node, the page continues with stored data. */
  async #open(): Promise<void> {
    if (this.#isAsking) return
    this.#isAsking = true
    // The session has rarely changed since the last visit, so the first room need not wait for the answer.
    const before = location.hash.startsWith(CODE) ? undefined : recall<PageSession>('session')
    if (before !== undefined) void this.#begin(before.value)
    try {
      const session = (await signedIn()) ?? (await get<typeof showSession>('/api/v1/page/rights', {}))
      keep('session', session)
      void renewSession()
      await this.#begin(session)
    } catch (error) {
      if (before === undefined || !isAway(error)) this.#leave(error)
      if (isAway(error)) setTimeout(() => void this.#open(), AGAIN_MS)
    }
    this.#isAsking = false
  }

  async #begin(session: PageSession): Promise<void> {
    this.session = session
    this.error = undefined
    events.start()
    await this.#enter()
    if (this.room !== undefined) this.room.canChange = session.right === 'admin'
    if (globalThis.Notification?.permission === 'granted')
      import('./push/own-node.ts').then((push) => push.renewHere()).catch(() => undefined)
  }

  /** After signing out, the user sees nothing, not even data that was loaded before. */
  #leave(error: unknown): void {
    this.error = refusalOf(error)
    if (this.error.code === 'E_UNAUTHORIZED') forgetAll()
    for (const dialog of document.querySelectorAll('body > :has(> dialog)'))
      if (this.error.code === 'E_UNAUTHORIZED') dialog.remove()
    this.session = undefined
    this.room = undefined
    this.#path = ''
  }

  async #enter(): Promise<void> {
    const entry = here()
    if (this.session === undefined) return
    if (entry.path === this.#path) return this.#move()
    this.#path = entry.path
    events.show(undefined)
    this.requestUpdate()
    document.title = `${entry.title} · Kairos`
    try {
      // A browser aborts its downloads when the machine's network changes, so this retries once.
      const { default: Room } = await loadRoom(entry).catch(() => loadRoom(entry))
      if (entry !== ROOMS[0]) await roomStyles
      if (this.#path !== entry.path) return
      const isFirst = this.room === undefined
      this.error = undefined
      this.room = new Room()
      this.#shownPath = entry.path
      this.room.canChange = this.session.right === 'admin'
      this.room.subpath = partsOfAddress().subpath
      await this.updateComplete
      if (!isFirst) this.#arrive()
    } catch (error) {
      console.error(error)
      this.#path = ''
      this.room = undefined
      this.error = new ApiError('E_INTERNAL', t('This part of the page could not be loaded.'), t('Reload the page'))
    }
  }

  /** Follows the address within a room. */
  #move(): void {
    const { subpath } = partsOfAddress()
    if (this.room === undefined || this.#shownPath !== this.#path || this.room.subpath === subpath) return
    this.room.subpath = subpath
    this.requestUpdate()
    this.#arrive()
  }

  #arrive(): void {
    this.querySelector('main')?.focus({ preventScroll: true })
    scrollTo(0, 0)
  }

  override render(): TemplateResult {
    if (this.session === undefined) return this.error === undefined ? html`` : this.#door(this.error)
    return html`
      <a class="skip" href="#main" @click=${this.#skip}>${t('Skip to the content')}</a>
      <header class="bar">
        <a class="brand" href="#/">${mark}Kairos</a>
        <nav aria-label=${t('Rooms')}>
          ${MENU.map(
            ({ path, title }) =>
              html`<a href="#/${path}" aria-current=${path === this.#path ? 'page' : nothing}>${title}</a>`,
          )}
        </nav>
        <form role="search" @submit=${this.#search}>
          <input
            type="search"
            name="q"
            maxlength="2000"
            aria-label=${t('Search the mesh')}
            placeholder=${t('Search the mesh')}
            .value=${searchInAddress().params.get('q') ?? ''}
          />
        </form>
      </header>
      <away-notice></away-notice>
      <main id="main" tabindex="-1">${problem(this.error)}${this.room}</main>
      <footer>
        ${this.session.right === 'read' ? t('This page is read-only.') : this.#signOut()} ${this.#signingOut.result}
      </footer>
      <carried-actions></carried-actions>
    `
  }

  #door(error: ApiError): TemplateResult {
    const away = isAway(error)
    return html`<main class="door">
      ${mark}
      <h1>${away ? t('The node does not answer') : t('Sign in')}</h1>
      ${
        away
          ? html`<p>${t('This page reconnects when the node is back. To start the node, run this on its machine:')}</p>
              <pre>kairos run</pre>`
          : html`<p>${hadCode ? t('This sign-in link has already been used or has expired.') : nothing}</p>
              <p>${t('To sign in, run this on the node’s machine:')}</p>
              <pre>kairos ui</pre>`
      }
      ${error.code === 'E_UNAUTHORIZED' || away ? nothing : problem(error)}
    </main>`
  }

  /** A new query keeps the filters of the last one. */
  #search(event: SubmitEvent): void {
    event.preventDefault()
    const { place, params } = searchInAddress()
    params.set('q', String(new FormData(event.target as HTMLFormElement).get('q')))
    location.hash = `${place}?${params}`
  }

  #skip(event: Event): void {
    event.preventDefault()
    this.querySelector('main')?.focus()
  }

  #signOut(): TemplateResult {
    const signOut = async () => {
      await post<typeof endSessions>('/api/v1/page/revoke', {})
      forgetAll()
      location.reload()
    }
    const loss = t('Every browser, including this one, will need a new sign-in link from the node’s machine.')
    const ask = { loss, verb: t('Sign out') }
    return this.#signingOut.button(t('Sign out all browsers'), signOut, { ask, class: 'link' })
  }
}

function partsOfAddress(): { path: string; subpath: string } {
  const [, path = '', subpath = ''] = /^#\/([^/?]*)(.*)$/.exec(location.hash) ?? []
  return { path, subpath }
}

/** The palace shows a search where the person stands. From every other room, a search leads to the room Search. */
function searchInAddress(): { place: string; params: URLSearchParams } {
  const [, place = `#/${SEARCH.path}`, query] = /^(#\/(?:search|palace)[^?]*)(.*)$/.exec(location.hash) ?? []
  return { place, params: new URLSearchParams(query) }
}

/** The room that the address names. */
function here(): (typeof ROOMS)[number] {
  const { path } = partsOfAddress()
  return [...ROOMS, SEARCH].find((room) => room.path === path) ?? ROOMS[0]!
}

/** The image of icon.svg, inlined to save a request. */
const mark = html`<svg class="mark" viewBox="0 0 32 32" aria-hidden="true">
  <rect width="32" height="32" rx="7" fill="#0b5cad" />
  <path d="M16 16 21 9" stroke="#fff" stroke-width="2.6" stroke-linecap="round" />
  <circle cx="16" cy="16" r="9.5" fill="none" stroke="#fff" stroke-width="2" />
</svg>`
let hadCode = false

/** @returns the session that the code in the address grants; undefined if there is no code or it has expired */
async function signedIn(): Promise<PageSession | undefined> {
  const [, code, room] = /^#code=([\w-]+)(?:#|%23)?(\/.*)?$/.exec(location.hash) ?? []
  if (code === undefined) return undefined
  hadCode = true
  keep('renewed', Date.now())
  history.replaceState(null, '', addressOf(room === undefined ? '/' : `/#${room}`))
  const path: (typeof signIn)['path'] = '/api/v1/page/session'
  const headers = { authorization: `Bearer ${code}`, 'content-type': 'application/json' }
  try {
    return (await (await send(path, { method: 'POST', headers, body: '{}' })).json()) as PageSession
  } catch (error) {
    // The browser may be signed in from before.
    if (isAway(error)) throw error
    return undefined
  }
}

/** A sign-in lasts as long as the page is in use. A failed renewal is tried again later. */
async function renewSession(): Promise<void> {
  if (Math.abs(Date.now() - (recall<number>('renewed')?.value ?? 0)) < RENEW_MS) return
  await post<typeof signIn>('/api/v1/page/session', {}).then(
    () => keep('renewed', Date.now()),
    () => undefined,
  )
}

/** Browsers cache a page for offline use only if it came over TLS or from this machine. */
function keepPage(): void {
  const { trustedTypes } = globalThis as { trustedTypes?: Policies }
  const address = addressOf('/page/service-worker.js')
  const trusted =
    trustedTypes?.createPolicy('service-worker', { createScriptURL: () => address }).createScriptURL('') ?? address
  void navigator.serviceWorker?.register(trusted, { scope: addressOf('/') }).catch(() => undefined)
}

/** The part of the Trusted Types API that is used here. TypeScript does not declare it. */
interface Policies {
  createPolicy(name: string, rules: { createScriptURL(): string }): { createScriptURL(text: string): string }
}

customElements.define('kairos-page', KairosPage)
document.documentElement.lang = locale
// The charts' library formats numbers in this language. WebKitGTK may call it "C", which `Intl` refuses.
Object.defineProperty(navigator, 'language', { value: locale })
startKeeping()
keepPage()
