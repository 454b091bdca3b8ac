import { bandPpm } from '../../../../consensus/chain/reference.ts'
import type { Policy } from '../../../../consensus/chain/types.ts'
import {
  describeEvent,
  dissentersText,
  formatEvent,
  formatSplit,
  type ChainSummary,
} from '../../../mesh/chain/index.ts'
import { rhythmText } from '../../../base/cli/rhythm-text.ts'
import type { SiteClaim } from '../../../sensing/coherence/index.ts'
import { lookAt, slug } from './tracker.ts'
import type { Condition } from './types.ts'

export const CHAIN_ALERTS = ['island', 'frequency', 'voltage']
/** An event that has ended stays an alert for this long, so that a short one is noticed. */
const ENDED_MS = 30_000
/** The first site may report an excursion of the whole grid this long before the mesh agrees on it. */
const AGREEING_MS = 5000

/** The incidents that the latest epoch has signed. Its windows have already smoothed them, so they fire at once. */
export function chainFacts(
  {
    height,
    frequency,
    dissent,
    event,
    split,
  }: Pick<ChainSummary, 'height' | 'frequency' | 'dissent' | 'event' | 'split'>,
  policy: Pick<Policy, 'frequencyBandPpm'>,
  nowMs = 0,
): Condition[] {
  const facts: Condition[] = []
  const add = (id: string, text: string): void => {
    facts.push({ id, text, action: lookAt('epoch show', String(height)), severity: 'warning', scope: 'cell', forMs: 0 })
  }
  if (split !== undefined) add('island', `the sites split into ${formatSplit(split)}`)
  if (dissent !== undefined && dissent.islands > 0) {
    const islands = dissentersText(
      dissent.islands,
      dissent.named.filter(({ isIsland }) => isIsland),
    )
    const at = frequency === undefined ? '' : ` at ${rhythmText(frequency.hz)}`
    // The alert outlasts this epoch while the mesh has no lock, so it says what was, and not what is.
    add('island', `${islands} left the other sites, which stayed locked${at}`)
  }
  const recent = event?.end === undefined || nowMs - Date.parse(event.end) < ENDED_MS ? event : undefined
  if (recent?.voltageLost !== undefined) add('voltage', `most sites lost their voltage at ${recent.voltageLost}`)
  const nominalHz = (frequency ?? recent)?.nominalHz ?? 0
  const bandHz = (nominalHz * bandPpm(policy, nominalHz)) / 1e6
  const isOutside = (hz = nominalHz): boolean => Math.abs(hz - nominalHz) > bandHz
  const band = `the band of ${rhythmText(nominalHz - bandHz)} to ${rhythmText(nominalHz + bandHz)}`
  const extremes =
    recent && (recent.untracked || isOutside(recent.lowestHz) || isOutside(recent.highestHz))
      ? ` (${formatEvent(recent)})`
      : ''
  if (!Number.isFinite(bandHz)) return facts
  if (isOutside(frequency?.hz))
    add('frequency', `the sites have moved together to ${rhythmText(frequency!.hz)}, outside ${band}${extremes}`)
  else if (extremes !== '') add('frequency', `the frequency left ${band}${extremes}`)
  return facts
}

/** What single sites have signed, unless the mesh has agreed on the same. */
export function listSiteFacts(
  claims: readonly (SiteClaim & { height: number })[],
  agreed: readonly Condition[],
  nowMs: number,
): Condition[] {
  return claims.flatMap(({ site, cell, event, height }): Condition[] => {
    const kind = event.voltageLostMs === undefined ? 'frequency' : 'voltage'
    if (nowMs - (event.endMs ?? nowMs) >= ENDED_MS || agreed.some(({ id }) => id === kind)) return []
    const what = kind === 'voltage' ? 'it lost its voltage' : 'its frequency left the band'
    const text = `${site?.name ?? `a site of the cell ${cell}`} says that ${what} (${formatEvent(describeEvent(event))}); this is only that site’s word`
    const [id, action] = [`${kind}/${slug(site?.name ?? cell)}`, lookAt('epoch show', String(height))]
    const forMs = kind === 'voltage' ? 0 : AGREEING_MS
    return [{ id, text, action, severity: 'warning', scope: 'cell', forMs, causes: [kind] }]
  })
}
