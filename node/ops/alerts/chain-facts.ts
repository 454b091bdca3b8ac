import { bandPpm } from '../../../consensus/chain/reference.ts'
import type { Policy } from '../../../consensus/chain/types.ts'
import { dissentersText, formatEvent, formatSplit, type ChainSummary } from '../../mesh/chain/index.ts'
import { rhythmText } from '../../base/cli/rhythm-text.ts'
import type { Condition } from './types.ts'

export const CHAIN_ALERTS = ['island', 'frequency', 'voltage']
/** An event that has ended stays an alert for this long, so that a short one is noticed. */
const ENDED_MS = 30_000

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
    facts.push({ id, text, action: `kairos epoch show ${height}`, severity: 'warning', scope: 'cell', forMs: 0 })
  }
  if (split !== undefined) add('island', `the sites split into ${formatSplit(split)}`)
  if (dissent !== undefined && dissent.islands > 0) {
    const islands = dissentersText(
      dissent.islands,
      dissent.named.filter(({ isIsland }) => isIsland),
    )
    const at = frequency === undefined ? '' : ` at ${rhythmText(frequency.hz)}`
    // The alert outlasts this epoch while the mesh has no lock, so it says what was, and not what is.
    add('island', `${islands} left the other sites, which stayed phase-locked${at}`)
  }
  const recent = event?.end === undefined || nowMs - Date.parse(event.end) < ENDED_MS ? event : undefined
  if (recent?.voltageLost !== undefined) add('voltage', `most sites lost their voltage at ${recent.voltageLost}`)
  const nominalHz = (frequency ?? recent)?.nominalHz ?? 0
  const bandHz = (nominalHz * bandPpm(policy)) / 1e6
  const isOutside = (hz = nominalHz): boolean => Math.abs(hz - nominalHz) > bandHz
  const band = `the band of ${rhythmText(nominalHz - bandHz)} to ${rhythmText(nominalHz + bandHz)}`
  const extremes =
    recent && (recent.untracked || isOutside(recent.lowestHz) || isOutside(recent.highestHz))
      ? ` (${formatEvent(recent)})`
      : ''
  if (isOutside(frequency?.hz))
    add('frequency', `the sites have moved together to ${rhythmText(frequency!.hz)}, outside ${band}${extremes}`)
  else if (extremes !== '') add('frequency', `the frequency left ${band}${extremes}`)
  return facts
}
