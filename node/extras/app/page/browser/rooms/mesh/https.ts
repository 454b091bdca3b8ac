import { html, nothing, type TemplateResult } from 'lit'
import type { DocumentOf, GivenParams } from '../../../../../../base/http/route.ts'
import type { setUpHttps } from '../../../../../mesh/https/routes.ts'
import { post } from '../../api.ts'
import { Dialog } from '../../dialog.ts'
import { Action } from '../../action.ts'
import { t } from '../../words.ts'

/** Does what `kairos https setup` does: it first shows the plan and the terms, and then carries the plan out. */
export default class HttpsDialog extends Dialog {
  readonly #asking = new Action(this)
  #given: GivenParams<typeof setUpHttps> = {}
  #answer: DocumentOf<typeof setUpHttps> | undefined

  heading = (): string => t('Set up HTTPS')

  content(): TemplateResult {
    const { steps = [], terms = null, isDone } = this.#answer ?? {}
    const list = html`<ul>
      ${steps.map((step) => html`<li>${step}</li>`)}
    </ul>`
    if (isDone)
      return html`${list}
        <p class="good" role="status">${t('Phones can now be invited.')}</p>`
    const link = terms?.startsWith('https://')
      ? html`<a href=${terms} target="_blank" rel="noreferrer">${terms}</a>`
      : terms
    return html`<form @submit=${this.#asking.submit(() => this.#ask())} @input=${this.#changed}>
      <label class="field">
        ${t('A name that leads to your home, or nothing to use its address')}
        <input name="name" autocapitalize="off" placeholder="home.example.org" />
      </label>
      <label class="choice"><input type="checkbox" name="upnp" /> ${t('Ask the router to forward port 443')}</label>
      <label class="field">
        ${t('The certificate authority, if it is not Let’s Encrypt or the configured one')}
        <input name="directory" type="url" />
      </label>
      ${
        this.#answer === undefined
          ? nothing
          : html`${list}
              <p>${t('The authority’s terms:')} ${link ?? t('none')}</p>`
      }
      ${this.#asking.result}
      <button class="main">${this.#answer === undefined ? t('Check') : t('Agree and set up')}</button>
    </form>`
  }

  #changed({ currentTarget }: Event): void {
    const form = new FormData(currentTarget as HTMLFormElement)
    const texts = ['name', 'directory'].map((key) => [key, String(form.get(key)).trim()]).filter(([, text]) => text)
    this.#given = { ...Object.fromEntries(texts), upnp: form.has('upnp') }
    this.#answer = undefined
    this.requestUpdate()
  }

  async #ask(): Promise<void> {
    const [given, agree] = [this.#given, this.#answer !== undefined]
    const answer = await post<typeof setUpHttps>('/api/v1/https/setup', { ...given, agree })
    if (agree || given === this.#given) this.#answer = answer
  }
}

customElements.define('https-dialog', HttpsDialog)
