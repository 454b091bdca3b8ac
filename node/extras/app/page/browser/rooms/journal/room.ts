import { html, nothing, type PropertyValues, type TemplateResult } from 'lit'
import type { journalStatus, listJournal } from '../../../../../../records/journal/routes.ts'
import type { JournalHead, JournalRow } from '../../../../../../records/journal/schemas.ts'
import { describeEntry, describeState } from '../../../../../../records/journal/sentences.ts'
import type { showPeerOverview } from '../../../../../../mesh/network/routes.ts'
import type { showId } from '../../../../../../ops/status/routes.ts'
import { ApiError, get, list } from '../../api.ts'
import { present } from '../../dialog.ts'
import { count, date } from '../../format.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { missing, problem, Room, ended } from '../../room.ts'
import { folderNamer } from '../mesh/folder-names.ts'
import { EntryDialog, signedBy } from './entry.ts'
import type { Proven } from './proof.ts'
import { t } from '../../words.ts'

const KINDS = [
  ['event', t('Events')],
  ['call', t('Changes by users')],
  ['seen', t('Checks of other journals')],
  ['phase', t('Coherence samples')],
] as const
const PAGE = 50

/** Shows this node's journal, newest entry first, and its witnesses. */
export default class JournalRoom extends Room {
  #kind: string = KINDS[0][0]
  /** The last entries of the newer pages that share the oldest one's time. It is empty on the newest page. */
  #above: JournalRow[] = []
  #proven: Proven | undefined
  readonly #checking = new Action(this)
  readonly #opening = new Action(this)
  readonly #head = new Live(this, (signal) => get<typeof journalStatus>('/api/v1/journal/head', {}, signal), {
    kept: 'journal',
    everyMs: 5000,
  })
  readonly #rows = new Live(this, (signal) => this.#load(signal), {
    kept: () => (this.#above.length === 0 ? `journal ${this.#kind}` : undefined),
    everyMs: 5000,
  })
  readonly #nodes = new Live(
    this,
    async (signal) => {
      const [self, { peers }, events] = await Promise.all([
        get<typeof showId>('/api/v1/id', {}, signal),
        get<typeof showPeerOverview>('/api/v1/peers/overview', { limit: 1000 }, signal),
        // Only the journal itself remembers the names of removed nodes. Without it, they are shown by their ids.
        list<typeof listJournal>('/api/v1/journal', { kind: 'event', limit: 1000 }, signal).catch(() => []),
      ])
      const known = [...events.map(({ data }) => data), ...peers, self]
      const named = known.filter(({ peerId, name }) => peerId && name && name !== peerId)
      return [...new Map(named.map(({ peerId, name }) => [peerId, { peerId: `${peerId}`, name: `${name}` }])).values()]
    },
    { kept: 'nodes', everyMs: 60_000 },
  )
  readonly #folderNamer = new Live(this, folderNamer, { everyMs: 60_000 })

  async #load(signal: AbortSignal): Promise<JournalRow[]> {
    // The node pages by time, which several entries can share, so it also lists those that were already shown.
    const [kind, above] = [this.#kind, this.#above]
    const last = above.at(-1)
    const params = { kind, limit: PAGE + above.length, ...(last && { to: Date.parse(last.time) }) }
    const rows = await list<typeof listJournal>('/api/v1/journal', params, signal)
    return rows.filter(({ index }) => index < (last?.index ?? Infinity)).toReversed()
  }

  /** The address `#/journal/INDEX` opens that entry. */
  override updated(changed: PropertyValues<this>): void {
    const [, digits] = /^\/(\d{1,15})$/.exec(this.subpath) ?? []
    if (!changed.has('subpath') || digits === undefined) return
    const index = Number(digits)
    void this.#opening.run(async () => {
      const start = index === 0 ? { from: 0 } : { after: index - 1 }
      const [row] = await list<typeof listJournal>('/api/v1/journal', { ...start, limit: 1 })
      if (row?.index !== index) throw new ApiError('E_JOURNAL_EMPTY', t('This journal has no entry {0}.', count(index)))
      await this.#open(row)
    })
  }

  override connectedCallback(): void {
    super.connectedCallback()
    this.addEventListener('dragover', (event) => event.preventDefault())
    this.addEventListener('drop', (event) => this.#drop(event))
  }

  override render(): TemplateResult {
    const { value: rows, error } = this.#rows
    return html`<h1>${t('Journal')}</h1>
      ${this.#head.value === undefined ? missing(this.#head.error) : checkedBy(this.#head.value)}
      <fieldset class="choices">
        <legend>${t('Show')}</legend>
        ${KINDS.map(
          ([kind, title]) =>
            html`<label>
              <input type="radio" name="kind" .checked=${kind === this.#kind} @change=${() => this.#show(kind)} />
              ${title}
            </label>`,
        )}
      </fieldset>
      ${this.#opening.result} ${rows === undefined ? missing(error) : html`${problem(error)} ${this.#entries(rows)}`}
      ${this.#checks()}`
  }

  #open(entry: JournalRow): Promise<void> {
    return present(Object.assign(new EntryDialog(), { entry, named: this.#named }))
  }

  #checks(): TemplateResult {
    return html`<section>
      <h2>${t('Check a proof')}</h2>
      <p class="quiet">${t('Verify a saved journal entry of any mesh in this browser. The file is not uploaded.')}</p>
      <label class="button file">${t('Choose a file')} <input type="file" @change=${this.#choose} /></label>
      <div role="status">${this.#proven === undefined ? nothing : this.#told(this.#proven)}</div>
      ${this.#checking.result}
    </section>`
  }

  #told(proven: Proven): TemplateResult {
    const { row, meshId } = proven
    return html`<p>
        <span class="good">${t('The entry is genuine.')}</span> ${date(row.time)}:
        ${ended(this.#named(describeEntry(row, t)))} ${signedBy(proven, this.#named)}
      </p>
      <p class="quiet">${t('Entry {0}, of the mesh', count(row.index))} <code>${meshId}</code></p>`
  }

  #entries(rows: readonly JournalRow[]): TemplateResult {
    const oldest = rows.at(-1)
    const shown = new Map([...this.#above, ...rows].map((row) => [row.index, row]))
    const older = () =>
      this.#show(
        this.#kind,
        [...shown.values()].filter(({ time }) => time === oldest!.time),
      )
    return html`<ol class="log">
        ${withPinNames(rows).map((row) => this.#entry(row))}
      </ol>
      ${oldest === undefined ? html`<p class="quiet">${t('There are no entries of this kind.')}</p>` : nothing}
      <div class="line">
        <button ?disabled=${this.#above.length === 0} @click=${() => this.#show(this.#kind)}>${t('Newest')}</button>
        <button ?disabled=${rows.length < PAGE} @click=${older}>${t('Older')}</button>
      </div>`
  }

  #entry(row: JournalRow): TemplateResult {
    const open = () => this.#open(row)
    return html`<li>
      <button class="link" aria-label=${t('{0}, entry {1}', date(row.time), row.index)} @click=${open}>
        ${date(row.time)}
      </button>
      ${ended(this.#named(describeEntry(row, t)))}
      ${row.state === undefined ? nothing : html`<span class="quiet">${describeState(row.state, t)}.</span>`}
    </li>`
  }

  readonly #named = (text: string): string => {
    const nodes = this.#nodes.value ?? []
    return nodes.reduce(
      (told, { peerId, name }) => told.replaceAll(peerId, name || peerId),
      this.#folderNamer.value?.(text) ?? text,
    )
  }

  #choose(event: Event): void {
    const input = event.target as HTMLInputElement
    const [file] = input.files ?? []
    if (file !== undefined) this.#check(file)
    input.value = ''
  }

  #drop(event: DragEvent): void {
    event.preventDefault()
    const [file] = event.dataTransfer?.files ?? []
    if (file !== undefined) this.#check(file)
  }

  #check(file: File): void {
    this.#proven = undefined
    void this.#checking.run(async () => {
      const { proven, MAX_BYTES } = await import('./proof.ts')
      this.#proven = proven(new Uint8Array(await file.slice(0, MAX_BYTES + 1).arrayBuffer()), file.name)
    })
  }

  #show(kind: string, above: JournalRow[] = []): void {
    this.#kind = kind
    this.#above = above
    this.#rows.change()
  }
}

/** Only the entry that adds a pin has its name, so it lends the name to the others. */
function withPinNames(rows: readonly JournalRow[]): JournalRow[] {
  const named = rows.filter(({ type, data }) => type === 'pin' && data['name'])
  const names = new Map(named.map(({ data }) => [data['cid'], data['name']]))
  return rows.map((row) =>
    row.type === 'pin' ? { ...row, data: { name: names.get(row.data['cid']), ...row.data } } : row,
  )
}

function checkedBy({ size, from, witnesses }: JournalHead): TemplateResult {
  const since = from === null ? '' : t(' since {0}', date(from))
  return html`<p>${t('{0} entries{1}.', count(size), since)}</p>
    ${
      witnesses.length === 0
        ? html`<p class="quiet">
            ${t('No witness has checked this journal. A node with the witness role checks all journals of the mesh.')}
          </p>`
        : html`<ul class="plain">
            ${witnesses.map(
              ({ name, size, time }) =>
                html`<li>
                  <span class="good">${t('{0} has checked it', name)}</span>
                  ${t('up to entry {0}, {1}.', count(size), date(time))}
                </li>`,
            )}
          </ul>`
    }`
}

customElements.define('journal-room', JournalRoom)
