import { html, nothing, type TemplateResult } from 'lit'
import { isQuorum } from '../../../../../../../consensus/chain/validators.ts'
import type { DocumentOf } from '../../../../../../base/http/route.ts'
import type { listMotions, voteOnMotion, withdrawMotion } from '../../../../../../mesh/chain/routes.ts'
import type { FailedMotion, ValidatorsDocument } from '../../../../../../mesh/chain/schemas.ts'
import { Action } from '../../action.ts'
import { get, post } from '../../api.ts'
import { date } from '../../format.ts'
import { Live } from '../../live.ts'
import { readSelf } from '../../rights.ts'
import { ended, missing, Room, sentence } from '../../room.ts'
import { t } from '../../words.ts'
import { hrefOf, placeAt } from '../content/places.ts'
import { percent } from './epoch.ts'
import { describeSeat } from './seat.ts'

type Motion = DocumentOf<typeof listMotions>['motions'][number]

const DECIDED: Partial<Record<Motion['state'], string>> = {
  carried: t('The motion has passed.'),
  defeated: t('The motion has failed.'),
}
const FAILURES: Record<FailedMotion['state'], string> = {
  defeated: t('Voted down'),
  withdrawn: t('Withdrawn'),
  lapsed: t('Lapsed'),
}

/** The text of a motion about an operator begins with a name, which keeps its case. */
const textOf = ({ change, text }: Motion): string => (change.type === 'operator-set' ? ended(text) : sentence(text))

/** The motions, with what each would mean and the buttons that vote on it. */
class ChainMotions extends Room {
  static override properties = { ...Room.properties, validators: { attribute: false } }
  declare validators: ValidatorsDocument | undefined
  readonly #motions = new Live(this, (signal) => get<typeof listMotions>('/api/v1/motions', { failed: true }, signal), {
    kept: 'motions',
    on: ['motion'],
  })
  readonly #self = readSelf(this)
  readonly #voting = new Action(this)

  override render(): TemplateResult {
    const { value, error } = this.#motions
    if (value === undefined) return html`${missing(error)}`
    const { motions, failed = [] } = value
    return html`${motions.map((motion) => this.#motion(motion))}
    ${motions.length === 0 ? html`<p class="quiet">${t('There are no open motions.')}</p>` : nothing}
    ${this.#voting.result}
    ${
      failed.length === 0
        ? nothing
        : html`<h3>${t('Motions that have lately failed')}</h3>
            <ul>
              ${failed.map(({ state, text }) => html`<li><b>${FAILURES[state]}:</b> ${ended(text)}</li>`)}
            </ul>`
    }`
  }

  #motion(motion: Motion): TemplateResult {
    const { change, by, yes, no, state, holdsFrom, expires, deadline, awaited } = motion
    const open = deadline === null ? t('Open until epoch {0}', expires) : t('Open until {0}', date(deadline))
    const end = state === 'carried' ? t('Passed, takes effect at epoch {0}', holdsFrom) : open
    const effect = this.#effectOf(motion)
    return html`<div class="motion">
      <p><b>${textOf(motion)}</b> <span class="quiet">${t('Proposed by {0}.', by)}</span></p>
      ${change.type === 'resolution' && change.document !== null ? html`<p><a href=${hrefOf(placeAt(change.document))}>${t('Read the document')}</a></p>` : nothing}
      ${effect === '' ? nothing : html`<p>${effect}</p>`}
      <p>
        ${t('{0} for it, {1} against it. {2}.', percent(yes), percent(no), end)}
        ${state === 'open' ? t('It passes with more than two thirds of the voting power.') : nothing}
        ${awaited.length === 0 ? nothing : t('It waits for the vote of {0}.', awaited.join(', '))}
      </p>
      ${this.canChange && state === 'open' ? this.#ballot(motion) : nothing}
    </div>`
  }

  /** What a voter should know, and the text of the motion does not say. */
  #effectOf({ change, isAwaitedHere }: Motion): string {
    if (change.type === 'operator-remove' && isAwaitedHere && change.cell !== this.#self.value?.cell)
      return t('Before you agree, move what {0} hosts for you.', change.cell)
    if (change.type !== 'operator-set' || this.validators === undefined) return ''
    const others = this.validators.operators.reduce((sum, one) => sum + (one.cell === change.cell ? 0 : one.weight), 0)
    const total = others + change.weight
    return describeSeat(change.cell, { share: change.weight / total, isNeeded: !isQuorum(others, total) })
  }

  /** Only a validator can vote, so the page of any other node of the operator says where to do it. */
  #ballot(shown: Motion): TemplateResult | typeof nothing {
    const [{ id: motion, isAwaitedHere, isOwn }, self] = [shown, this.#self.value]
    const own = this.validators?.operators.find(({ cell }) => cell === self?.cell)
    const voters = own?.members.filter(({ isValidator }) => isValidator) ?? []
    if (voters.length === 0 || !(isAwaitedHere || isOwn)) return nothing
    if (!voters.some(({ peerId }) => peerId === self?.peerId))
      return html`<p class="quiet">
        ${t('Your operator votes on the page of {0}.', voters.map(({ name }) => name).join(', '))}
      </p>`
    const vote = (verb: string, yes: boolean) => {
      const loss = [
        textOf(shown),
        yes ? this.#effectOf(shown) : '',
        t('A vote that decides the motion cannot be taken back.'),
      ]
      return this.#voting.button(verb, () => post<typeof voteOnMotion>('/api/v1/motions/vote', { motion, yes }), {
        ask: { loss: loss.join(' '), verb },
        done: ({ state }) => `${t('The vote is counted.')} ${DECIDED[state] ?? ''}`,
        class: '',
      })
    }
    const withdraw = () => post<typeof withdrawMotion>('/api/v1/motions/withdraw', { motion })
    const ask = { loss: t('The motion ends, and the votes on it are lost.'), verb: t('Withdraw it') }
    return html`<div class="line">
      ${isAwaitedHere ? [vote(t('Vote for it'), true), vote(t('Vote against it'), false)] : nothing}
      ${isOwn ? this.#voting.button(ask.verb, withdraw, { ask, done: () => t('The motion is withdrawn.') }) : nothing}
    </div>`
  }
}

customElements.define('chain-motions', ChainMotions)
