import { bandPpm } from '../../../consensus/chain/reference.ts'
import type { Policy } from '../../../consensus/chain/types.ts'
import { dissentersText, hertzText, type ChainSummary } from '../../mesh/chain/index.ts'
import type { Condition } from './types.ts'

export const CHAIN_ALERTS = ['island', 'frequency']

/** The incidents that the latest epoch has signed. Its windows have already smoothed them, so they fire at once. */
export function chainFacts(
  { height, frequency, dissent }: Pick<ChainSummary, 'height' | 'frequency' | 'dissent'>,
  policy: Pick<Policy, 'frequencyBandPpm'>,
): Condition[] {
  if (frequency === undefined) return []
  const { hz, nominalHz } = frequency
  const about = (id: string, text: string): Condition => {
    return { id, text, action: `kairos epoch show ${height}`, severity: 'warning', scope: 'cell', forMs: 0 }
  }
  const facts: Condition[] = []
  if (dissent !== undefined && dissent.islands > 0) {
    const islands = dissentersText(
      dissent.islands,
      dissent.named.filter(({ isIsland }) => isIsland),
    )
    // The alert outlasts this epoch while the mesh has no lock, so it says what was, and not what is.
    facts.push(about('island', `${islands} left the other sites, which stayed phase-locked at ${hertzText(hz)}`))
  }
  const bandHz = (nominalHz * bandPpm(policy)) / 1e6
  if (Math.abs(hz - nominalHz) > bandHz) {
    const band = `${hertzText(nominalHz - bandHz)} to ${hertzText(nominalHz + bandHz)}`
    facts.push(about('frequency', `the sites have moved together to ${hertzText(hz)}, outside the band of ${band}`))
  }
  return facts
}
