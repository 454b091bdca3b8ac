import { html, nothing, type TemplateResult } from 'lit'
import { FrameReader, FRAMES_HEADER } from '../../../../../../base/http/frames.ts'
import { queryOf } from '../../../../../../base/http/query-of.ts'
import type { DocumentOf, GivenParams } from '../../../../../../base/http/route.ts'
import type { listQueryTopics, queryMesh, QueryRow } from '../../../../../../ops/query/routes.ts'
import { ApiError, get, rowsIn, send } from '../../api.ts'
import { count } from '../../format.ts'
import { Action } from '../../action.ts'
import { problem, Room } from '../../room.ts'
import { tableOf } from '../../table.ts'
import { t } from '../../words.ts'

type Params = GivenParams<typeof queryMesh>
type Topic = DocumentOf<typeof listQueryTopics>['topics'][number]

const FIRST_TOPICS = ['host', 'doctor', 'status', 'block', 'pins']
const ROLES = ['full', 'light', 'witness', 'relay']
const MAX_ROWS = 500
const REPEAT_MS = 5000

/** A form for `kairos query`. It asks nothing until it is opened. */
class MeshQuestion extends Room {
  readonly #loading = new Action(this)
  readonly #asking = new Action(this)
  #topics: Topic[] = []
  #what = FIRST_TOPICS[0]!
  #rows: QueryRow[] | undefined
  #stop = new AbortController()
  #timer: ReturnType<typeof setTimeout> | undefined

  override disconnectedCallback(): void {
    super.disconnectedCallback()
    this.#stop.abort()
    clearTimeout(this.#timer)
  }

  override render(): TemplateResult {
    const topic = this.#topics.find(({ name }) => name === this.#what)
    return html`<details @toggle=${this.#load}>
      <summary>${t('Ask the nodes')}</summary>
      ${topic && this.#form(topic)} ${problem(this.#loading.error ?? this.#asking.error)}
      ${this.#rows && answers(this.#rows, this.#asking.isBusy)}
    </details>`
  }

  #load(): void {
    if (this.#topics.length > 0) return
    void this.#loading.run(async () => {
      const { topics } = await get<typeof listQueryTopics>('/api/v1/query/topics', {})
      const rank = ({ name }: Topic): number => [...FIRST_TOPICS, name].indexOf(name)
      this.#topics = topics.sort((a, b) => rank(a) - rank(b) || (a.name < b.name ? -1 : 1))
    })
  }

  #form({ params, fields }: Topic): TemplateResult {
    const choose = (event: Event) => {
      this.#what = (event.target as HTMLSelectElement).value
      this.requestUpdate()
    }
    const input = (name: string, label: string, example: string) =>
      html`<label
        >${label} <input name=${name} placeholder=${example} autocapitalize="off" spellcheck="false"
      /></label>`
    return html`<form @submit=${this.#submit}>
        <label
          >${t('Ask about')}
          <select name="what" @change=${choose}>
            ${this.#topics.map(({ name }) => html`<option>${name}</option>`)}
          </select></label
        >
        ${params.includes('cid') ? input('cid', 'CID', '') : nothing} ${input('peers', t('Node names'), 'web-*, db-1')}
        <label
          >${t('Role')}
          <select name="role">
            <option value="">${t('Any role')}</option>
            ${ROLES.map((role) => html`<option>${role}</option>`)}
          </select></label
        >
        ${input('cell', t('Operator'), '')} ${input('label', t('With the labels'), 'region=eu')}
        ${input('where', t('Conditions'), 'free<10GiB')} ${input('columns', t('Columns to show'), 'free, load')}
        ${input('sort', t('Sort by'), '-load')}
        <label
          ><span><input type="checkbox" name="repeat" /> ${t('Keep asking')}</span></label
        >
        <button class="main" ?disabled=${this.#asking.isBusy}>${t('Ask now')}</button>
      </form>
      <p class="quiet">${t('The fields are {0}.', fields.join(', '))}</p>`
  }

  #submit(event: SubmitEvent): void {
    event.preventDefault()
    const form = event.target as HTMLFormElement
    this.#stop = new AbortController()
    this.#rows = undefined
    void this.#ask(form, paramsIn(new FormData(form)))
  }

  /** The rows of a first answer appear as they arrive. A repeated answer replaces the last one when it is complete. */
  async #ask(form: HTMLFormElement, params: Params): Promise<void> {
    clearTimeout(this.#timer)
    const { signal } = this.#stop
    await this.#asking.run(async () => {
      const rows: QueryRow[] = []
      for await (const some of rowsOf(params, signal)) {
        rows.push(...some)
        this.#rows ??= rows
        this.requestUpdate()
      }
      this.#rows = rows
    })
    if (!signal.aborted && new FormData(form).has('repeat'))
      this.#timer = setTimeout(() => void this.#ask(form, params), REPEAT_MS)
  }
}

function paramsIn(form: FormData): Params {
  const text = (name: string) => String(form.get(name) ?? '').trim() || undefined
  const list = (name: string) => text(name)?.split(/ *, */)
  // The node itself tells the commas between conditions from those within a value.
  const whole = (name: string) => text(name)?.split('\n')
  const lists = { peers: list('peers'), role: list('role'), columns: list('columns'), sort: list('sort') }
  const chosen = { cid: text('cid'), cell: text('cell'), where: whole('where'), label: whole('label'), ...lists }
  return { what: text('what'), all: true, asText: true, ...chosen } as Params
}

async function* rowsOf(params: Params, signal: AbortSignal): AsyncGenerator<QueryRow[]> {
  const response = await send(`/api/v1/query${queryOf(params, true)}`, { signal, headers: { [FRAMES_HEADER]: '1' } })
  const frames = response.headers.has(FRAMES_HEADER) ? new FrameReader() : undefined
  const [reader, decoder] = [response.body!.getReader(), new TextDecoder()]
  let text = ''
  for (let step = await reader.read(); !step.done; step = await reader.read()) {
    for (const part of frames?.read(step.value) ?? [step.value]) text += decoder.decode(part, { stream: true })
    const end = text.lastIndexOf('\n') + 1
    yield rowsIn<QueryRow>(text.slice(0, end))
    text = text.slice(end)
  }
  if (frames === undefined) return
  if (frames.end === undefined) throw new ApiError('E_NODE_UNREACHABLE', t('The connection to the node was lost.'))
  // The end of a failed answer holds its error.
  rowsIn(frames.end)
}

function answers(rows: readonly QueryRow[], isAsking: boolean): TemplateResult {
  const textsOf = ({ data }: QueryRow) => (data ?? {}) as Record<string, string>
  const cut = rows.filter((row) => 'next' in textsOf(row))
  const failed = rows.filter(({ error }) => error !== undefined)
  const found = rows.filter((row) => row.data !== undefined && !('next' in textsOf(row)))
  const fields = found.length === 0 ? [] : Object.keys(textsOf(found[0]!)).filter((field) => field !== 'node')
  const cells = found.slice(0, MAX_ROWS).map((row) => [row.name, ...fields.map((field) => textsOf(row)[field])])
  const summary = t('Rows: {0}. Nodes without an answer: {1}.', count(found.length), count(failed.length))
  return html`<p class="quiet" role="status">
      ${isAsking && rows.length === 0 ? t('Asking the node…') : summary}
      ${found.length > MAX_ROWS ? t('Showing {0} of {1}.', count(MAX_ROWS), count(found.length)) : nothing}
      ${cut.length > 0 ? t('These nodes have more rows: {0}.', cut.map(({ name }) => name).join(', ')) : nothing}
    </p>
    ${found.length > 0 ? tableOf([t('Node'), ...fields], cells) : nothing}
    ${failed.slice(0, MAX_ROWS).map(({ name, peerId, error }) => html`<p class="bad">${name || peerId}: ${error!.message}</p>`)}`
}

customElements.define('mesh-question', MeshQuestion)
