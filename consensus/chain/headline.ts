import { weightOf } from '../../protocols/shared/weight.ts'
import type { EpochHeader, Headline, MeshState, Operator } from './types.ts'

// The mesh has one T_global that is its headline (adr/0009-one-headline.md). The page runs this file too.

const ONE = 2 ** 30

/** Whether the operator's cell has declared a signal site. Before version 9 it could declare only full nodes. */
export function hasSite({ hasSites, sites }: Pick<Operator, 'hasSites' | 'sites'>): boolean {
  return hasSites === true || sites !== undefined
}

/** The sensors lead once they could lock. Declared sites count even while they are silent, so a blackout changes nothing. */
export function chooseHeadline({ operators }: Pick<MeshState, 'operators'>): Headline {
  const measuring = weightOf(operators.filter(hasSite))
  return { source: 3 * measuring >= 2 * weightOf(operators) ? 'sensors' : 'clocks', hasSites: measuring > 0 }
}

export function isSameHeadline(one: Headline | undefined, other: Headline | undefined): boolean {
  return one?.source === other?.source && one?.hasSites === other?.hasSites
}

type Signed = Pick<EpochHeader, 'headline' | 'decision' | 'reference' | 'clocks' | 't'>

/** An epoch from before version 9 names no source. Its headline is that of the sensors if it has counted reports. */
export function sourceOf({ headline, decision }: Signed): Headline['source'] {
  return headline?.source ?? (decision.reportingWeight > 0 ? 'sensors' : 'clocks')
}

/** Whether `t`, `median` and `decision` of the header describe anything. Without sensors, they only fill their places. */
export function hasSensors({ headline, decision, reference }: Signed): boolean {
  return decision.reportingWeight > 0 || (headline?.hasSites ?? reference?.used === 'mesh')
}

/** @returns |T_global| of a source, by default that of the headline; undefined if the epoch does not have that source */
export function readTGlobal(
  header: Signed,
  source = sourceOf(header),
): { source: Headline['source']; value: number; isLocked: boolean } | undefined {
  const { clocks, t, decision } = header
  if (source === 'clocks') return clocks && { source, value: clocks.t / ONE, isLocked: clocks.locked }
  const value = Math.min(1, Math.hypot(t[0], t[1]) / ONE)
  return hasSensors(header) ? { source, value, isLocked: decision.collapsed } : undefined
}
