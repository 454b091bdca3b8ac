import { html, type TemplateResult } from 'lit'
import type { SyncOverview } from '../../../../sensing/coherence/overview/schema.ts'
import { describeGlobal, describeSelf, formatT } from '../../../../sensing/coherence/overview/words.ts'
import { sentence } from './room.ts'
import { LANGUAGE } from './sync.ts'
import { t } from './words.ts'

/** One entry of a list of the class `figures`. */
export function figure(name: string, value: unknown, more: unknown): TemplateResult {
  return html`<div>
    <dt>${name}</dt>
    <dd class="value">${value}</dd>
    <dd class="quiet">${more}</dd>
  </div>`
}

export function syncFigures(sync: SyncOverview): TemplateResult[] {
  const { sensors } = sync
  return [
    figure('T_sync', formatT(sync.self.tSync, LANGUAGE), sentence(describeSelf(sync, LANGUAGE))),
    figure('T_global', formatT(sync.signed?.tGlobal, LANGUAGE), sentence(describeGlobal(sync, LANGUAGE))),
    ...(sensors
      ? [
          figure(
            t('T_global of the sensors'),
            formatT(sensors.tGlobal, LANGUAGE),
            sentence(describeGlobal({ signed: sensors, unsigned: null }, LANGUAGE)),
          ),
        ]
      : []),
  ]
}
