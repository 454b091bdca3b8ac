import { html, nothing, type TemplateResult } from 'lit'
import type { chatWithModel, listLoadedModels, listModels } from '../../../../../compute/models/routes.ts'
import type { ModelRow, PsDocument } from '../../../../../compute/models/schemas.ts'
import { get, post } from '../../api.ts'
import { bytes, shortCid } from '../../format.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { problem, problemOfPart, Room } from '../../room.ts'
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
    const chats = models.filter(({ cid, task, format }) => cid === null || (task === 'chat' && format === 'gguf'))
    return html`<h2>${t('Models')}</h2>
      ${problem(this.#found.error)}
      <table>
        <thead>
          <tr>
            <th>${t('Name')}</th>
            <th class="wide">${t('Kind')}</th>
            <th>${t('State')}</th>
            <th class="wide">CID</th>
          </tr>
        </thead>
        <tbody>
          ${models.map((model) => row(model, members))}
        </tbody>
      </table>
      ${this.canChange && chats.length > 0 ? this.#form(chats) : nothing}`
  }

  #form(chats: readonly ModelRow[]): TemplateResult {
    const answer = this.#answer
    return html`<form class="line" @submit=${this.#ask}>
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

  #ask(event: SubmitEvent): void {
    event.preventDefault()
    const form = new FormData(event.target as HTMLFormElement)
    const params = { model: String(form.get('model')), prompt: String(form.get('prompt')), maxTokens: MAX_TOKENS }
    this.#answer = undefined
    void this.#asking.run(async () => {
      this.#answer = await post<typeof chatWithModel>('/api/v1/models/chat', params)
    })
  }
}

async function find(signal: AbortSignal): Promise<Found> {
  const { models } = await get<typeof listModels>('/api/v1/models/ls', {}, signal)
  if (models.length === 0) return { models, members: [] }
  return { models, members: (await get<typeof listLoadedModels>('/api/v1/models/ps', {}, signal)).members }
}

function row(model: ModelRow, members: Found['members']): TemplateResult {
  const { name, task, format, quantisation, size, cid } = model
  return html`<tr>
    <th scope="row">${name}</th>
    <td class="wide">${[task, format, quantisation, size && bytes(size)].filter(Boolean).join(', ')}</td>
    <td>${stateOf(model, members)}</td>
    <td class="wide">${cid === null ? t('unverified') : html`<code title=${cid}>${shortCid(cid)}</code>`}</td>
  </tr>`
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
