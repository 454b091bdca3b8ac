import { html, nothing, type TemplateResult } from 'lit'
import type { SyncOverview, SyncRow } from '../../../../../../sensing/coherence/overview/schema.ts'
import {
  describeRow,
  describeSource,
  formatOffset,
  formatT,
  titleOffset,
} from '../../../../../../sensing/coherence/overview/words.ts'
import { count } from '../../format.ts'
import { syncFigures } from '../../sync-figures.ts'
import { LANGUAGE, toneOf } from '../../sync.ts'
import { tableOf } from '../../table.ts'
import { t } from '../../words.ts'
import './mesh-chart.ts'

/** The mesh at a glance: what is compared, T_global over time, and how far each node is in step now. */
export function meshView(sync: SyncOverview): TemplateResult {
  const { nodes, moreNodes, lockedFrom } = sync
  const offset = titleOffset(sync, LANGUAGE).replace(/^./, (first) => first.toUpperCase())
  const rows = nodes.map((row) => [
    row.name,
    barOf(row, lockedFrom),
    html`<span class="unbroken">${formatOffset(row, sync, LANGUAGE)}</span>`,
    html`<span class=${toneOf(row)}>${describeRow(row, LANGUAGE)}</span>`,
  ])
  return html`<p>${describeSource(sync, LANGUAGE)}</p>
    <dl class="figures sync">${syncFigures(sync)}</dl>
    <mesh-chart .sync=${sync}></mesh-chart>
    ${rows.length < 2 ? nothing : tableOf([t('Node'), 'T_sync', offset, t('State')], rows)}
    ${moreNodes === 0 ? nothing : html`<p class="quiet">${t('Showing {0} of {1}.', count(nodes.length), count(nodes.length + moreNodes))}</p>`}`
}

/** The mark shows the least T_sync that is in step. */
function barOf(row: SyncRow, lockedFrom: number): TemplateResult {
  return html`<span class="unbroken">
    ${formatT(row.tSync, LANGUAGE)}
    <svg class="level wide ${toneOf(row)}" viewBox="0 0 100 8" aria-hidden="true">
      <rect class="track" y="1" width="100" height="6" />
      <rect y="1" width=${100 * (row.tSync ?? 0)} height="6" />
      <rect class="threshold" x=${100 * lockedFrom} width="0.5" height="8" />
    </svg>
  </span>`
}
