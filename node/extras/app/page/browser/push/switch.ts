import { html, nothing, type PropertyDeclarations, type TemplateResult } from 'lit'
import type { PushAnswer, PushRequest } from '../../../../ops/channels/index.ts'
import { Action } from '../action.ts'
import { ApiError } from '../api.ts'
import { withCommands } from '../room.ts'
import { t } from '../words.ts'
import { ownSubscription, plain, remember, renew } from './subscription.ts'
import { PageElement } from '../element.ts'

/** A browser that cannot reach its push service may wait for it without end. */
const TIMEOUT_MS = 30_000

/** Turns this browser's notifications on and off. It asks the node nothing until the browser has a subscription. */
class PushSwitch extends PageElement {
  static override properties: PropertyDeclarations = { call: { attribute: false } }
  /** Takes a request to a node that sends notifications. */
  declare call: (request: PushRequest) => Promise<PushAnswer>
  #answer: PushAnswer | undefined
  #hasLooked = false
  readonly #doing = new Action(this)

  override firstUpdated(): void {
    if (isSupported()) void this.#doing.run(() => this.#look().finally(() => (this.#hasLooked = true)))
  }

  override render(): TemplateResult {
    const heading = html`<h2>${t('Notifications')}</h2>`
    if (!isSupported())
      return html`${heading}
        <p class="quiet">
          ${t('This browser offers notifications only to a page that was loaded over HTTPS. On an iPhone, first add the page to the home screen.')}
        </p>`
    const { channel = null, getsAlerts = false } = this.#answer ?? {}
    const toggle =
      channel === null
        ? this.#doing.button(t('Turn notifications on'), () => this.#turnOn())
        : this.#doing.button(t('Turn notifications off'), () => this.#turnOff())
    return html`<header class="head">${heading} ${this.#hasLooked ? toggle : nothing}</header>
      <p class="quiet" role="status">
        ${
          channel === null
            ? t('Notifications are off. They travel encrypted through the push service of the browser’s maker.')
            : withCommands(
                t('Notifications are on. Reminders and messages for the channel `{0}` appear here.', channel),
              )
        }
        ${channel === null ? nothing : getsAlerts ? t('So do alerts.') : t('This device may not read alerts.')}
      </p>
      ${this.#doing.result}`
  }

  async #look(): Promise<void> {
    await renew(this.call)
    const own = await ownSubscription()
    if (own !== undefined) this.#answer = await this.call({ step: 'show', subscription: plain(own) })
  }

  async #turnOn(): Promise<void> {
    // Safari asks for permission only as the direct result of a click.
    if ((await Notification.requestPermission()) !== 'granted')
      throw new ApiError(
        'E_FORBIDDEN',
        t('The browser does not allow notifications. Allow them in its settings for this site.'),
      )
    const { key } = await this.call({ step: 'prepare' })
    const subscription = await this.#subscribe(key!)
    this.#answer = await this.call({ step: 'subscribe', subscription: plain(subscription) })
    remember(plain(subscription))
  }

  async #subscribe(applicationServerKey: string): Promise<PushSubscription> {
    const subscribe = async (): Promise<PushSubscription> => {
      const { pushManager } = await navigator.serviceWorker.ready
      // The earlier subscription may have ended at the push service, or belong to another cell's key.
      await (await pushManager.getSubscription())?.unsubscribe()
      return pushManager.subscribe({ userVisibleOnly: true, applicationServerKey })
    }
    const late = new Promise<never>((_, reject) => setTimeout(reject, TIMEOUT_MS))
    return Promise.race([subscribe(), late]).catch(() => {
      throw new ApiError(
        'E_CHANNEL_FAILED',
        t('The browser cannot reach its push service. Check the connection, and leave private browsing.'),
      )
    })
  }

  /** Once the browser has ended its subscription, nothing arrives, even if the node cannot be told. */
  async #turnOff(): Promise<void> {
    const own = await ownSubscription()
    const subscription = own && plain(own)
    remember(undefined)
    await own?.unsubscribe()
    this.#answer = undefined
    if (subscription !== undefined) await this.call({ step: 'unsubscribe', subscription })
  }
}

const isSupported = (): boolean => 'serviceWorker' in navigator && 'PushManager' in window && 'Notification' in window

customElements.define('push-switch', PushSwitch)
