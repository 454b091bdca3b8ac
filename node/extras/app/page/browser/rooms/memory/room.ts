import { html, nothing, type TemplateResult } from 'lit'
import type { DocumentOf } from '../../../../../../base/http/route.ts'
import type { listSnapshots, showMemory, takeSnapshot } from '../../../../../../records/journal/routes.ts'
import type { MemoryDocument } from '../../../../../../records/journal/schemas.ts'
import type { forgetMemory } from '../../../../../../records/memory/routes.ts'
import type { showId } from '../../../../../../ops/status/routes.ts'
import { Action } from '../../action.ts'
import { get, list, post } from '../../api.ts'
import { confirmed } from '../../confirm.ts'
import { count, date, decimal, list as inWords } from '../../format.ts'
import { Live } from '../../live.ts'
import { may, readSelf } from '../../rights.ts'
import { missing, problem, Room } from '../../room.ts'
import { tableOf } from '../../table.ts'
import { t } from '../../words.ts'

const PAGE = 50

type Forgetting = DocumentOf<typeof forgetMemory>
interface Question {
  text: string
  after?: string | undefined
}

/** Takes, finds and forgets memories, and shows what this node knew at a chosen time. */
export default class MemoryRoom extends Room {
  #question: Question = { text: '' }
  #moment: MemoryDocument | undefined
  readonly #self = readSelf(this)
  readonly #taking = new Action(this)
  readonly #forgetting = new Action(this)
  readonly #recalling = new Action(this)
  readonly #found = new Live(this, (signal) => find(this.#question, signal), { on: [], isCostly: true })

  override render(): TemplateResult {
    const search = ({ target }: InputEvent) => this.#ask({ text: (target as HTMLInputElement).value.trim() })
    return html`<h1>${t('Memory')}</h1>
      <p class="quiet">${t('A snapshot keeps T_sync and T_global of this moment. Its note stays in your cell.')}</p>
      ${this.canChange ? this.#snapshotForm() : nothing}
      <section>
        <h2>${t('Memories')}</h2>
        <input
          type="search"
          class="search"
          maxlength="1000"
          aria-label=${t('Search memories')}
          placeholder=${t('Search memories')}
          @input=${search}
        />
        ${this.#forgetting.result} ${this.#memories()}
      </section>
      ${this.#past()}`
  }

  #snapshotForm(): TemplateResult {
    const take = this.#taking.submit(
      async (field, form) => {
        const taken = await post<typeof takeSnapshot>('/api/v1/journal/snapshot', { note: field('note') })
        form.reset()
        return taken
      },
      { done: ({ reason }) => (reason === undefined ? t('Saved.') : t('It is saved, but not pinned: {0}', reason)) },
    )
    return html`<form class="line" @submit=${take}>
        <input name="note" maxlength="300" aria-label=${t('Note')} placeholder=${t('Note')} />
        <button>${t('Take a snapshot')}</button>
      </form>
      ${this.#taking.result}`
  }

  #memories(): unknown {
    const { value, error } = this.#found
    // The answer to other words must not pass for the answer to these.
    if (value?.question !== this.#question) return missing(error)
    const [{ text, after }, rows] = [value.question, value.rows.slice(0, PAGE)]
    const older = () => this.#ask({ text, after: rows.at(-1)!.cursor })
    const titles = [t('Time'), t('Node'), t('Note'), 'T_sync', 'T_global', t('Actions')]
    const none = text === '' ? t('There are no memories yet.') : t('No memory has these words.')
    return html`${problem(error)}
      ${value.isAll ? nothing : html`<p class="quiet">${t('This node may list only its own memories.')}</p>`}
      ${
        rows.length === 0
          ? html`<p class="none">${none}</p>`
          : tableOf(titles, rows.map(this.#cellsOf), ['T_sync', 'T_global'])
      }
      <div class="line">
        <button ?disabled=${after === undefined} @click=${() => this.#ask({ text })}>${t('Newest')}</button>
        <button ?disabled=${value.rows.length <= PAGE} @click=${older}>${t('Older')}</button>
      </div>`
  }

  readonly #cellsOf = ({ time, node, note, record, isTextMissing, tSync, tGlobal, cid }: MemoryDocument): unknown[] => [
    date(time),
    node,
    isTextMissing
      ? html`<span class="quiet">${t('No node that can be reached has its text.')}</span>`
      : html`<bdi>${note}</bdi> ${record === undefined ? nothing : html`<code>${JSON.stringify(record)}</code>`}`,
    tSyncText(tSync),
    tGlobalText(tGlobal),
    cid !== undefined && this.canChange && may(this.#self.value, 'memory.forget')
      ? this.#forgetting.button(t('Forget'), () => forget(cid), { class: 'danger', done: (told) => told })
      : nothing,
  ]

  #past(): TemplateResult {
    const recall = this.#recalling.submit(async (field) => {
      this.#moment = undefined
      this.#moment = await get<typeof showMemory>('/api/v1/journal/memory', { time: Date.parse(field('time')) })
    })
    return html`<section>
      <h2>${t('The mesh at an earlier time')}</h2>
      <form class="line" @submit=${recall}>
        <input name="time" type="datetime-local" step="1" required aria-label=${t('Time')} />
        <button>${t('Show')}</button>
      </form>
      ${this.#recalling.result}
      <div role="status">${this.#moment === undefined ? nothing : momentOf(this.#moment)}</div>
    </section>`
  }

  #ask(question: Question): void {
    this.#question = question
    this.#found.refresh()
    this.requestUpdate()
  }
}

async function find(question: Question, signal: AbortSignal) {
  const isAll = may(await get<typeof showId>('/api/v1/id', {}, signal), 'journal.read')
  const params = { ...question, all: isAll, newestFirst: true, limit: PAGE + 1 }
  return { question, isAll, rows: await list<typeof listSnapshots>('/api/v1/journal/snapshots', params, signal) }
}

/** The confirmation is made from what the node says would happen. @returns the result in words, if the person agreed */
async function forget(cid: string): Promise<string | undefined> {
  const send = (dryRun: boolean) => post<typeof forgetMemory>('/api/v1/memory/forget', { cid, dryRun })
  const planned = await send(true)
  const loss = [t('The memory of {0} will be forgotten for good.', date(planned.time)), ...limitsOf(planned)]
  if (!(await confirmed({ loss: loss.join(' '), verb: t('Forget') }))) return undefined
  return [t('The memory is forgotten.'), ...limitsOf(await send(false))].join(' ')
}

function limitsOf({ kept, waiting }: Forgetting): string[] {
  const places = {
    journal: t('An earlier release wrote its text into the journal, where it cannot be erased.'),
    block: t('Its note was shared, so other members may have a copy.'),
  }
  return [
    ...kept.map((place) => places[place]),
    ...(waiting.length === 0 ? [] : [t('These nodes are away, and erase it when they return: {0}.', inWords(waiting))]),
    t('Backups that were made before keep it.'),
  ]
}

function tSyncText(tSync: MemoryDocument['tSync']): string {
  return tSync ? `${decimal(tSync.value, 2)}, ${tSync.isInStep ? t('in step') : t('out of step')}` : t('unknown')
}

function tGlobalText(tGlobal: MemoryDocument['tGlobal']): string {
  if (!tGlobal) return t('unknown')
  const value = decimal(tGlobal.value, 2)
  return tGlobal.isLocked ? t('{0}, locked', value) : t('{0}, not locked', value)
}

function momentOf({ time, tSync, tGlobal, height, nodes = [] }: MemoryDocument): TemplateResult {
  const row = [date(time), tSyncText(tSync), tGlobalText(tGlobal), count(height)]
  const ofNodes = nodes.map((node) => [node.name, tSyncText(node)])
  return html`${tableOf([t('Time'), 'T_sync', 'T_global', t('Epoch')], [row])}
  ${ofNodes.length < 2 ? nothing : tableOf([t('Node'), 'T_sync'], ofNodes)}`
}

customElements.define('memory-room', MemoryRoom)
