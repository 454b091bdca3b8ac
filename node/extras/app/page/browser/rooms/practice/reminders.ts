import { html, nothing, type TemplateResult } from 'lit'
import type {
  addReminder,
  exportReminders,
  listReminders,
  Reminder,
  removeReminder,
} from '../../../../practice/reminders/routes.ts'
import { bytes, get, post } from '../../api.ts'
import { events } from '../../events.ts'
import { date } from '../../format.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { problemOfPart } from '../../room.ts'
import { save } from '../../save.ts'
import { t } from '../../words.ts'
import { PageElement } from '../../element.ts'

/** The reminders of this node, and a form for a daily one. */
class PracticeReminders extends PageElement {
  static override properties = { canChange: { attribute: false }, chosen: { attribute: false }, due: { state: true } }
  declare canChange: boolean
  declare chosen: { cid: string; name: string } | undefined
  /** The name of the glyph whose reminder has fallen due. */
  declare due: string | undefined
  readonly #all = new Live(this, (signal) => get<typeof listReminders>('/api/v1/reminders', {}, signal), {
    kept: 'reminders',
    on: ['reminder'],
  })
  readonly #doing = new Action(this)
  #forget: (() => void) | undefined

  override connectedCallback(): void {
    super.connectedCallback()
    this.#forget = events.on(['reminder'], ({ type, data }) => {
      if (type === 'reminder') this.due = String(data['glyph'])
    })
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback()
    this.#forget?.()
  }

  override render(): TemplateResult | typeof nothing {
    const { value, error } = this.#all
    const mayAdd = this.canChange && this.chosen !== undefined
    if (value === undefined || (value.reminders.length === 0 && !mayAdd)) return problemOfPart(error)
    return html`<section class="reminders">
      <h2>${t('Reminders')}</h2>
      <p role="status">${this.due === undefined ? nothing : html`<b>${t('It is time for {0}.', this.due)}</b>`}</p>
      <ul class="plain">
        ${value.reminders.map((reminder) => this.#row(reminder))}
      </ul>
      ${
        mayAdd
          ? html`<form class="line" @submit=${this.#doing.submit((field) => this.#add(field('at')))}>
              <label>${t('{0}, every day at', this.chosen!.name)} <input type="time" name="at" required /></label>
              <button>${t('Remind me')}</button>
            </form>`
          : nothing
      }
      ${this.#doing.result}
    </section>`
  }

  #row({ id, glyph, at, zone, channel, next }: Reminder): TemplateResult {
    const facts = [`${at} ${zone}`, ...(channel === null ? [] : [channel]), t('next on {0}', date(next))]
    const remove = () => post<typeof removeReminder>('/api/v1/reminders/rm', { id })
    const download = async () => {
      const file = await bytes<typeof exportReminders>('/api/v1/reminders/calendar', { id })
      save('practice.ics', new Blob([file as Uint8Array<ArrayBuffer>], { type: 'text/calendar' }))
    }
    return html`<li class="head">
      <span><bdi>${glyph}</bdi> <span class="quiet">${facts.join(', ')}</span></span>
      <span class="line">
        ${this.#doing.button(t('Calendar file'), download, { class: 'link' })}
        ${this.canChange ? this.#doing.button(t('Remove reminder'), remove, { class: 'link' }) : nothing}
      </span>
    </li>`
  }

  #add(at: string): Promise<unknown> {
    const { timeZone: zone } = new Intl.DateTimeFormat('en').resolvedOptions()
    return post<typeof addReminder>('/api/v1/reminders/add', { glyph: this.chosen!.cid, at, zone })
  }
}

customElements.define('practice-reminders', PracticeReminders)
