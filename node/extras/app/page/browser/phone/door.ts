import { html, nothing, type TemplateResult } from 'lit'
import { Action } from '../action.ts'
import { remember } from '../push/subscription.ts'
import { problem, Room, withCommands } from '../room.ts'
import { t } from '../words.ts'
import { phone } from './link.ts'

/** Chromium's offer to install the page. */
let offer: (Event & { prompt(): Promise<unknown> }) | undefined
addEventListener('beforeinstallprompt', (event) => {
  offer = event as typeof offer
  phone.dispatchEvent(new Event('change'))
})

/** Returns the ticket in the address that a code stands for. */
export const ticketIn = (address: string): string | undefined => /kairos1[a-z2-7]*/.exec(address)?.[0]

/** Asks the browser to keep the key and the queue even when the phone runs short of room. */
export const askToPersist = (): void => void navigator.storage.persist?.().catch(() => undefined)

/** A subscription belongs to the key that made it, so it ends with that key. */
export async function endNotifications(): Promise<void> {
  remember(undefined)
  const registration = await navigator.serviceWorker?.getRegistration()
  const subscription = await registration?.pushManager?.getSubscription().catch(() => null)
  await subscription?.unsubscribe().catch(() => undefined)
}

/** Explains how to install the page, unless it is installed. */
export function installation(): TemplateResult | typeof nothing {
  if (matchMedia('(display-mode: standalone)').matches) return nothing
  if (offer !== undefined)
    return html`<button @click=${() => offer!.prompt()}>${t('Install on the home screen')}</button>`
  return html`<p class="quiet">
    ${t('Add this page to the home screen from the browser’s menu, or the browser may erase its key. On an iPhone, do so before joining: copy this address, and paste it into the installed page.')}
  </p>`
}

/** What a phone shows before it has joined, and when it is given another code. */
class PhoneDoor extends Room {
  readonly #joining = new Action(this)

  constructor() {
    super()
    phone.shownBy(this)
  }

  override render(): TemplateResult {
    const { isBusy, error } = this.#joining
    const ticket = ticketIn(location.hash)
    const name = phone.state?.name
    return html`<img src="page/icon.svg" alt="" />
      <h1>${t('Your folder on this phone')}</h1>
      ${
        name && !isBusy
          ? html`<p>
              ${withCommands(t('This phone has joined already. To give it another folder, run `kairos folder share FOLDER {0}`. Joining with this code replaces its key, so it loses the folders that it has now.', name))}
            </p>`
          : html`<p>
              ${t('Browse it, upload to it, and keep files for when you are offline. Files are encrypted on this phone, and its key stays here.')}
            </p>`
      }
      <form @submit=${this.#join}>
        ${
          ticket === undefined
            ? html`<label>
                ${withCommands(t('Scan the code that `kairos invite --folder NAME --phone` shows, or paste its address here.'))}
                <input name="address" required autocomplete="off" autocapitalize="off" />
              </label>`
            : nothing
        }
        ${problem(error)}
        <button class="main" ?disabled=${isBusy}>${isBusy ? t('Joining…') : t('Join')}</button>
      </form>
      ${name ? html`<button ?disabled=${isBusy} @click=${this.#close}>${t('Keep my folders')}</button>` : installation()}
      <p class="quiet">
        ${t('Whoever controls {0} can replace this page and take the key. Join only if it is your own node.', location.host)}
      </p>`
  }

  #join(event: SubmitEvent): void {
    event.preventDefault()
    const address = new FormData(event.target as HTMLFormElement).get('address') ?? location.hash
    void this.#joining.run(async () => {
      await phone.call('join', ticketIn(String(address)) ?? '')
      askToPersist()
      void endNotifications()
      this.#close()
    })
  }

  #close(): void {
    history.replaceState(null, '', '/')
    phone.dispatchEvent(new Event('change'))
  }
}

customElements.define('phone-door', PhoneDoor)
