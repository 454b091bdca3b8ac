import { html, nothing, type TemplateResult } from 'lit'
import { addressOf } from './address.ts'
import { events } from './events.ts'
import { clock, date, list } from './format.ts'
import { outbox } from './outbox.ts'
import { sentence } from './room.ts'
import { t } from './words.ts'
import { PageElement } from './element.ts'

const DAY_MS = 86_400_000

/** A notice under the menu. It says that the node does not answer, what is queued, or that the node has a new page. */
class AwayNotice extends PageElement {
  static override properties = { isOld: { state: true } }
  declare isOld: boolean

  override connectedCallback(): void {
    super.connectedCallback()
    outbox.addEventListener('change', () => this.requestUpdate())
    events.addEventListener('change', () => {
      this.requestUpdate()
      if (events.lostSince === undefined) void this.#back()
    })
    void outbox.send()
  }

  async #back(): Promise<void> {
    void outbox.send()
    const index = await fetch(addressOf('/'), { headers: { accept: 'text/html' } }).then((answer) => answer.text())
    const build = document.querySelector<HTMLMetaElement>('meta[name=build]')?.content ?? ''
    this.isOld = !index.includes(build)
  }

  /** The element is always rendered, so that screen readers announce changes. */
  override render(): TemplateResult {
    const { shownSince: since } = events
    const when = since === undefined ? '' : Date.now() - since < DAY_MS ? clock(since) : date(since)
    const refused = outbox.waiting.filter(({ error }) => error !== undefined)
    const waiting = outbox.waiting.filter(({ error }) => error === undefined).map(({ name }) => name)
    return html`<div class="notice" role="status">
      ${since === undefined ? nothing : html`<p class="bad">${t('The node does not answer. This is its state as of {0}.', when)}</p>`}
      ${waiting.length === 0 ? nothing : html`<p>${t('Waiting to be sent:')} <bdi>${list(waiting)}</bdi>.</p>`}
      ${refused.map(
        (one) =>
          html`<p>
            <span class="bad"><bdi>${one.name}</bdi> ${t('was refused.')}</span> ${sentence(one.error!.message)}
            <button class="link" @click=${() => outbox.send()}>${t('Try again')}</button>
            <button class="link" @click=${() => outbox.forget(one)}>${t('Forget it')}</button>
          </p>`,
      )}
      ${this.isOld ? html`<p>${t('A newer version of this page is available.')} <button class="link" @click=${() => location.reload()}>${t('Open it')}</button></p>` : nothing}
    </div>`
  }
}

customElements.define('away-notice', AwayNotice)
