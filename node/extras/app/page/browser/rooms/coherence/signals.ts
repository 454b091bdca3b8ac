import { html, nothing, type TemplateResult } from 'lit'
import { keyed } from 'lit/directives/keyed.js'
import type { SignalComparison, SignalSite } from '../../../../../../sensing/signals/routes.ts'
import { lagText } from '../../../../../../sensing/signals/text.ts'
import { decimal, measure, rhythm } from '../../format.ts'
import { inPageWords } from '../../refusals.ts'
import { sentence, withCommands } from '../../problem.ts'
import { tableOf } from '../../table.ts'
import { locale, t } from '../../words.ts'

const STATES = {
  running: t('sends readings'),
  waiting: t('has not sent enough yet'),
  stalled: html`<span class="bad">${t('has stalled')}</span>`,
  different: html`<span class="watch">${t('uses another rhythm or slot')}</span>`,
}

/** A signal of the mesh, with its sites, their values and their lags. */
export function signalView(signal: SignalComparison, removal: unknown): TemplateResult {
  const { name, kind, together, compared, sites, reference, frequencyHz, input } = signal
  const ofRhythm = <T>(cell: T): T[] => (kind === 'rhythm' ? [cell] : [])
  const feedsChain = sites.some(({ chain }) => chain !== undefined)
  const ofFrequency = <T>(cell: T): T[] => (sites.some(({ frequency }) => frequency) ? [cell] : [])
  const titles = [
    t('Site'),
    kind === 'rhythm' ? t('Amplitude') : t('Value'),
    ...ofRhythm(t('Behind {0}', reference)),
    t('Moves with {0}', reference),
    ...ofFrequency(t('Own frequency')),
    t('Sensor'),
  ]
  const rows = sites.map((site, at) => [
    site.name,
    site.value === null ? '' : measure(site.value),
    ...ofRhythm(at === 0 ? t('reference') : lagOf(site)),
    site.inStep === null ? '' : decimal(site.inStep, 3),
    ...ofFrequency(frequencyOf(site)),
    STATES[site.state],
  ])
  return html`<section>
    <header class="head">
      <h2>${t('Signal “{0}” by site', name)}</h2>
      ${removal}
    </header>
    <p class="quiet">
      ${together === null ? t('There are not yet two sites to compare.') : t('{0} of {1} sites are compared. They move together by {2}, where 1 is perfectly and 0 is not at all.', compared, sites.length, decimal(together, 3))}
      ${frequencyHz === null ? nothing : t('The rhythm at {0} is {1}.', reference, rhythm(frequencyHz))}
    </p>
    ${tableOf(titles, rows, [t('Own frequency')])}
    ${input?.problem ? html`<p class="watch">${withCommands(sentence(inPageWords({ code: '', message: input.problem }).message))}</p>` : nothing}
    ${keyed(`${kind} ${name}`, html`<signal-plot .name=${name} .isLevel=${kind === 'level'} .feedsChain=${feedsChain}></signal-plot>`)}
  </section>`
}

function frequencyOf({ frequency }: SignalSite): TemplateResult | string {
  if (!frequency) return ''
  const [from, to] = [frequency.fromMs, frequency.toMs].map((ms) => new Date(ms).toLocaleString(locale))
  return html`<span title=${t('The mean from {0} to {1}', from!, to!)}>${rhythm(frequency.hz)}</span>`
}

function lagOf(site: SignalSite): string {
  if (site.lag !== null) return lagText(site, decimal)
  return site.clocksTooCoarse ? t('unknown: clocks too coarse') : ''
}
