import { html, nothing, type TemplateResult } from 'lit'
import type { deleteKeys, listKeys, putKey } from '../../../../../state/kv/routes.ts'
import type { Entry, WatchRow } from '../../../../../state/kv/schemas.ts'
import { Action } from '../../action.ts'
import { get, post, type ApiError } from '../../api.ts'
import { count, date } from '../../format.ts'
import { Live } from '../../live.ts'
import { may, mayFor, readSelf } from '../../rights.ts'
import { missing, problem, problemOfPart, Room } from '../../room.ts'
import { tableOf } from '../../table.ts'
import { t } from '../../words.ts'
import { watchKeys } from './key-watch.ts'
import { pager } from './pager.ts'
import { deleteButton, editButton, valueText, type Seen } from './value.ts'

const PAGE = 50
const SHOWN_CHANGES = 20

/** The keys under a prefix, a page at a time, and their changes as they happen. */
class KeyList extends Room {
  #prefix = ''
  /** For each page before the shown one, its last key in base64. */
  #cursors: string[] = []
  #changes: WatchRow[] = []
  /** Why the watch has broken off, until it has resumed. */
  #watchError: ApiError | undefined
  #watching = new AbortController()
  readonly #self = readSelf(this)
  readonly #deleting = new Action(this)
  readonly #page = new Live(this, (signal) => {
    const after = this.#cursors.at(-1)
    const params = { prefix: base64Of(this.#prefix), limit: PAGE, ...(after && { after }) }
    return get<typeof listKeys>('/api/v1/kv/list', { ...params, encoding: 'base64' }, signal)
  })

  override connectedCallback(): void {
    super.connectedCallback()
    this.#watch()
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback()
    this.#watching.abort()
  }

  override render(): TemplateResult {
    const { value, error } = this.#page
    const title = t('Add a key')
    return html`<header class="head">
        <h2>${t('Keys')}</h2>
        ${this.canChange && may(this.#self.value, 'kv.write') ? editButton(title, { title, key: this.#prefix, ...ABSENT, reread }) : nothing}
      </header>
      <p class="quiet">${t('Applications store keys in the cell, whose members agree on every write.')}</p>
      <input
        type="search"
        class="search"
        aria-label=${t('Prefix of the keys')}
        placeholder=${t('Prefix of the keys')}
        @input=${this.#searched}
      />
      ${this.#deleting.result}
      ${value === undefined ? missing(error) : html`${problem(error)} ${this.#table(value.entries)}`}
      ${
        value === undefined
          ? nothing
          : html`<p class="line">
              <span class="quiet">${t('Keys: {0}. Revision: {1}.', count(value.count), value.revision)}</span>
              ${pager(this.#cursors, value.more ? value.entries.at(-1)!.key : undefined, this.#show)}
            </p>`
      }
      <h3>${t('Changes since you opened this view')}</h3>
      ${error === undefined ? problemOfPart(this.#watchError) : nothing}
      ${this.#changes.length === 0 ? html`<p class="quiet">${t('No key has changed yet.')}</p>` : this.#log()}`
  }

  #table(entries: readonly Entry[]): TemplateResult {
    if (entries.length === 0) return html`<p class="none">${t('There are no keys here.')}</p>`
    const rows = entries.map((entry) => {
      const { key, value, modRevision, lease, expires } = entry
      const lifetime = `${lease ? t('lease {0}', lease) : ''} ${expires ? t('expires {0}', date(expires)) : ''}`
      return [textOf(key), html`${valueText(textOf(value))} ${this.#controls(entry)}`, modRevision, lifetime]
    })
    return tableOf([t('Key'), t('Value'), t('Revision'), t('Lifetime')], rows, [t('Revision'), t('Lifetime')])
  }

  /** Both apply only to the revision that is shown. */
  #controls(entry: Entry): TemplateResult | typeof nothing {
    const { key, value, modRevision: ifRevision } = entry
    const [name, text] = [textOf(key), textOf(value)]
    if (!this.canChange || !mayFor(this.#self.value, 'kv.write', name)) return nothing
    const seen = { key, ifRevision, encoding: 'base64' } as const
    const editing = { title: t('Change {0}', name), key: name, ...seenIn(entry), reread: () => read(key) }
    const isText = base64Of(text) === value
    return html`<span class="controls">
      ${isText ? editButton(t('Change…'), editing) : nothing}
      ${deleteButton(this.#deleting, name, () => post<typeof deleteKeys>('/api/v1/kv/delete', seen))}
    </span>`
  }

  readonly #show = (cursors: string[]): void => {
    this.#cursors = cursors
    this.#page.change()
  }

  #log(): TemplateResult {
    return html`<ol class="plain changes">
      ${this.#changes.map(
        ({ revision, key, value }) =>
          html`<li>
            <span class="quiet">${t('Revision')} ${revision}</span>
            <b>${textOf(key!)}</b> ${value === undefined ? t('was deleted') : html`= ${valueText(textOf(value))}`}
          </li>`,
      )}
    </ol>`
  }

  #searched(event: InputEvent): void {
    this.#prefix = (event.target as HTMLInputElement).value
    this.#show([])
    this.#watch()
  }

  #watch(): void {
    this.#watching.abort()
    this.#watching = new AbortController()
    this.#changes = []
    const prefix = base64Of(this.#prefix)
    watchKeys(prefix, this.#watching.signal, (rows, error) => {
      const changes = rows.filter(({ type }) => type !== 'progress')
      this.#changes = [...changes.toReversed(), ...this.#changes].slice(0, SHOWN_CHANGES)
      this.#watchError = error
      this.#page.refresh()
      this.requestUpdate()
    })
  }
}

const ABSENT: Seen = { write: (key, value) => post<typeof putKey>('/api/v1/kv/put', { key, value, was: null }) }

/** A changed key keeps its lifetime. */
function seenIn({ key, value, modRevision: ifRevision, lease, expires }: Entry): Seen {
  const write = (_: string, next: string) => {
    const ttl = expires && Math.max(1, Math.round((Date.parse(expires) - Date.now()) / 1000))
    const lifetime = lease ? { lease } : ttl ? { ttl } : {}
    return post<typeof putKey>('/api/v1/kv/put', {
      key,
      ifRevision,
      encoding: 'base64',
      ...lifetime,
      value: base64Of(next),
    })
  }
  return { value: textOf(value), write }
}

/** @param key - in base64 */
async function read(key: string): Promise<Seen> {
  const { entries } = await get<typeof listKeys>('/api/v1/kv/list', { prefix: key, limit: 1, encoding: 'base64' })
  return entries[0]?.key === key ? seenIn(entries[0]) : ABSENT
}

const reread = (key: string): Promise<Seen> => read(base64Of(key))

function base64Of(text: string): string {
  return btoa(Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join(''))
}

/** Bytes that are not UTF-8 stay in base64. */
function textOf(base64: string): string {
  const binary = atob(base64)
  const bytes = new Uint8Array(binary.length).map((_, at) => binary.charCodeAt(at))
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes)
  } catch {
    return `base64:${base64}`
  }
}

customElements.define('key-list', KeyList)
