import { html, nothing, type TemplateResult } from 'lit'
import type { SignalComparison, SignalSite } from '../../../../signals/routes.ts'
import { lagText } from '../../../../signals/text.ts'
import { t } from '../../words.ts'

const STATES = {
  running: t('sends readings'),
  waiting: t('has not sent enough yet'),
  stalled: t('has stalled'),
  different: t('uses another rhythm or slot'),
}

/** Each signal of the mesh, with its sites and their lags. */
export function signalsView(signals: readonly SignalComparison[]): TemplateResult[] {
  return signals.map((signal) => {
    const { name, kind, together, compared, sites, reference, frequencyHz } = signal
    return html`<section>
      <h2>${t('Signal {0}', name)}</h2>
      <p>
        ${together === null ? t('There are not yet two sites to compare.') : t('Together: {0}, at {1} of {2} sites.', together.toFixed(3), compared, sites.length)}
        ${frequencyHz === null ? nothing : t('Measured frequency: {0} Hz.', Number(frequencyHz.toPrecision(5)))}
      </p>
      <table>
        <thead>
          <tr>
            <th>${t('Site')}</th>
            ${kind === 'rhythm' ? html`<th>${t('Behind {0}', reference)}</th>` : nothing}
            <th>${t('In step')}</th>
            <th>${t('Sensor')}</th>
          </tr>
        </thead>
        <tbody>
          ${sites.map(
            (site, at) =>
              html`<tr>
                <td>${site.name}</td>
                ${kind === 'rhythm' ? html`<td>${at === 0 ? t('reference') : lagOf(site)}</td>` : nothing}
                <td>${site.inStep?.toFixed(3) ?? '-'}</td>
                <td>${STATES[site.state]}</td>
              </tr>`,
          )}
        </tbody>
      </table>
    </section>`
  })
}

function lagOf(site: SignalSite): string {
  return site.clocksTooCoarse ? t('unknown: clocks too coarse') : lagText(site)
}
