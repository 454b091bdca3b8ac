import { html, nothing, type TemplateResult } from 'lit'
import type { chatWithModel, listLoadedModels, listModels } from '../../../../../compute/models/routes.ts'
import type { ModelRow, PsDocument } from '../../../../../compute/models/schemas.ts'
import { get, post } from '../../api.ts'
import { bytes, shortCid } from '../../format.ts'
import { Action, type Field } from '../../action.ts'
import { Live } from '../../live.ts'
import { problem, problemOfPart, Room } from '../../room.ts'
import { tableOf } from '../../table.ts'
import { t } from '../../words.ts'

const MAX_TOKENS = 256

interface Found {
  models: ModelRow[]
  members: PsDocument['members']
}

/** The models of the cell and where they run. It shows nothing in a cell without models. */
class ModelList extends Room {
  readonly #found = new Live(this, find, { on: ['name'], restMs: 1000, everyMs: 10_000 })
  readonly #asking = new Action(this)
  #answer: { text: string; node: string; finishReason: string | null } | undefined

  override render(): TemplateResult | typeof nothing {
    const { models = [], members = [] } = this.#found.value ?? {}
    if (models.length === 0) return problemOfPart(this.#found.error)
    const rows = models.map((model) => row(model, members))
    const chats = models.filter(({ cid, task, format }) => cid === null || (task === 'chat' && format === 'gguf'))
    return html`<h2>${t('Models')}</h2>
      ${problem(this.#found.error)} ${tableOf([t('Name'), t('Kind'), t('State'), 'CID'], rows, [t('Kind'), 'CID'])}
      ${this.canChange && chats.length > 0 ? this.#form(chats) : nothing}`
  }

  #form(chats: readonly ModelRow[]): TemplateResult {
    const answer = this.#answer
    return html`<form class="line" @submit=${this.#asking.submit((field) => this.#ask(field))}>
        <select name="model" aria-label=${t('Model')}>
          ${chats.map(({ name }) => html`<option value=${name}>${name}</option>`)}
        </select>
        <input name="prompt" aria-label=${t('Question')} placeholder=${t('Question')} required />
        <button>${t('Ask the model')}</button>
      </form>
      ${this.#asking.result}
      <div role="status">
        ${
          answer === undefined
            ? nothing
            : html`<pre dir="auto" tabindex="0">${answer.text}</pre>
                <p class="quiet">
                  ${t('Answered by {0}.', answer.node)}
                  ${answer.finishReason === 'length' ? t('The answer reached its limit and is incomplete.') : nothing}
                </p>`
        }
      </div>`
  }

  async #ask(field: Field): Promise<void> {
    const params = { model: field('model'), prompt: field('prompt'), maxTokens: MAX_TOKENS }
    this.#answer = undefined
    this.#answer = await post<typeof chatWithModel>('/api/v1/models/chat', params)
  }
}

async function find(signal: AbortSignal): Promise<Found> {
  const { models } = await get<typeof listModels>('/api/v1/models/ls', {}, signal)
  if (models.length === 0) return { models, members: [] }
  return { models, members: (await get<typeof listLoadedModels>('/api/v1/models/ps', {}, signal)).members }
}

function row(model: ModelRow, members: Found['members']): unknown[] {
  const { name, task, format, quantisation, size, cid } = model
  return [
    name,
    [task, format, quantisation, size && bytes(size)].filter(Boolean).join(', '),
    stateOf(model, members),
    cid === null ? t('unverified') : html`<code title=${cid}>${shortCid(cid)}</code>`,
  ]
}

function stateOf({ cid, format }: ModelRow, members: Found['members']): TemplateResult | string {
  const nodesWith = (state: string): string =>
    members
      .flatMap(({ node, loaded }) => (loaded.some((one) => one.cid === cid && one.state === state) ? node : []))
      .join(', ')
  if (nodesWith('failing') !== '') return html`<span class="bad">${t('failing on {0}', nodesWith('failing'))}</span>`
  if (nodesWith('loaded') !== '') return html`<span class="good">${t('loaded on {0}', nodesWith('loaded'))}</span>`
  if (nodesWith('loading') !== '') return t('loading on {0}', nodesWith('loading'))
  if (cid === null || members.some(({ formats }) => formats.includes(format ?? ''))) return t('loads on first use')
  return format === 'gguf' || format === 'onnx'
    ? html`<span class="watch">${t('no member has an engine')}</span>`
    : t('stored')
}

customElements.define('kairos-models', ModelList)
