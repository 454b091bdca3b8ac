import { html, nothing, type TemplateResult } from 'lit'
import type { listPlans, PlanDocument } from '../../../../../compute/learn/routes.ts'
import type { showStatus } from '../../../../../../ops/status/routes.ts'
import { get } from '../../api.ts'
import { Live } from '../../live.ts'
import { problemOfPart, Room, sentence } from '../../room.ts'
import { t } from '../../words.ts'

const STATES: Record<PlanDocument['state'], string> = {
  offered: t('offered'),
  joined: t('waiting for others to join'),
  running: t('training'),
  done: t('trained'),
  ended: t('ended early'),
}

function itemOf({
  cid,
  name,
  state,
  round,
  rounds,
  participants,
  privacy,
  awaited,
  reason,
}: PlanDocument): TemplateResult {
  const progress = t('Round {0} of {1}', round, rounds)
  return html`<li>
    <b>${name}</b> ${STATES[state]}
    ${state === 'running' ? html`<progress aria-label=${progress} max=${rounds} value=${round}></progress>` : nothing}
    <p class="quiet">
      ${participants.join(', ')} · ${progress} ·
      ${privacy === null ? t('no differential privacy') : t('differential privacy with ε = {0}, δ = {1}', privacy.epsilon, privacy.delta)}
    </p>
    ${awaited.length === 0 ? nothing : html`<p>${t('Waiting for {0}', awaited.join(', '))}</p>`}
    ${reason === null || state === 'done' ? nothing : html`<p>${sentence(reason)}</p>`}
    ${state === 'offered' ? html`<p><code>kairos learn join ${cid.slice(-12)} --data NAME</code></p>` : nothing}
  </li>`
}

/** The plans of federated learning. It shows nothing on a node that knows none. */
class LearningPlans extends Room {
  #role: string | undefined
  readonly #plans = new Live(this, (signal) => this.#find(signal), { everyMs: 2000 })

  /** Only full nodes take part in plans. */
  async #find(signal: AbortSignal): Promise<PlanDocument[]> {
    this.#role ??= (await get<typeof showStatus>('/api/v1/status', {}, signal)).role
    return this.#role === 'full' ? (await get<typeof listPlans>('/api/v1/learn/plans', {}, signal)).plans : []
  }

  override render(): TemplateResult | typeof nothing {
    const plans = this.#plans.value ?? []
    if (plans.length === 0) return problemOfPart(this.#plans.error)
    return html`<h2>${t('Learning plans')}</h2>
      <p class="quiet">${t('Several operators train one model together. Their rows never leave their nodes.')}</p>
      ${problemOfPart(this.#plans.error)}
      <ul class="findings">
        ${plans.map(itemOf)}
      </ul>`
  }
}

customElements.define('learning-plans', LearningPlans)
