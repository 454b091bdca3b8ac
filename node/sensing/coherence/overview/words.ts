// The words for an overview. The command line, `status` and the page all use them, so this file must run in a browser.
import { rhythmText } from '../../../base/cli/rhythm-text.ts'
import { spanText, tenths, withPoint } from '../../../base/cli/span-text.ts'
import type { SignedSync, SyncOverview, SyncRow, UnsignedSync } from './schema.ts'

const SENTENCES = {
  noSensor: 'Comparing the machines’ clocks, because no node has a sensor.',
  noFeed: 'Comparing the machines’ clocks, because no sensor feeds the chain.',
  clocks: 'Comparing the machines’ clocks.',
  fewSites: 'Comparing the machines’ clocks, until operators with two thirds of the weight have a sensor.',
  sites: 'Comparing the sensors of {0} with each other.',
  oscillator: 'Comparing the sensors of {0} with a fixed oscillator, so a site must keep its angle too.',
  theSites: 'the sites',
  'in-step': 'in step',
  'out-of-step': 'out of step',
  warming: 'warming up',
  unknown: 'unknown',
  silent: 'silent',
  none: 'not compared',
  clock: 'set its clock, or turn on NTP',
  tie: 'the clocks differ, and no majority says which is wrong; turn on NTP on all of them',
  frequency: 'it runs at another frequency',
  runsAt: 'it runs at {0}',
  unsteady: 'its phase jitters, or the rhythm is missing',
  angle: 'it follows the oscillator, but at another angle than the others',
  'other-rhythm': 'it is set to another rhythm than the mesh',
  'no-mesh-time': 'it does not know mesh time well enough',
  unheard: 'no report of it has arrived here',
  'too-few': 'too few other sites are reporting to compare it with',
  absent: 'it is off, or out of reach',
  stalled: 'its sensor sends nothing, or the node is out of reach',
  alone: 'no other machine is running',
  role: 'witnesses and relays only pass T_sync on',
  'no-sensor': 'no sensor of it feeds the chain',
  away: 'it is asleep or away, which changes nothing',
  left: 'about {0} s left',
  selfInStep: 'this node is in step',
  selfOutOfStep: 'this node is out of step',
  selfWarming: 'this node is warming up',
  selfUnknown: 'unknown for this node',
  selfSilent: 'this node is silent',
  selfNone: 'this node is not compared',
  operators: '{0} of {1} operators in step',
  voters: '{0} of {1} voters in step',
  siteCount: '{0} of {1} sites in step',
  weight: '{0} % of the weight in step',
  withWeight: '{0} ({1} % of the weight)',
  locked: 'locked, with {0}',
  lockedAt: 'locked at {1}, with {0}',
  notLocked: 'not locked, with {0}',
  signedIn: '{0}; signed in epoch {1}',
  unsignedAlone: 'not signed, because there is no other machine to compare with',
  unsignedOff: 'not signed until the chain has switched to the rules of this release',
  unsignedPending: 'not signed yet; the next epochs will have it',
  unsignedNoSites: 'not signed, because no sensor feeds the chain',
  unsignedHalted: 'not signed, because this node hears of no new epoch',
  unsignedAbsent: 'not signed, because the chain waits for {0}',
  offset: 'offset',
  angleTitle: 'angle to the oscillator',
  lag: 'lag',
  behind: 'behind {0}',
} as const

/** The English texts, which are the keys of the page's translations. */
export type SyncSentence = (typeof SENTENCES)[keyof typeof SENTENCES]

/** The page passes its own language. */
export interface SyncLanguage {
  t(text: SyncSentence, ...values: readonly unknown[]): string
  decimal(value: number, digits: number): string
  rhythm(hertz: number): string
}

const ENGLISH: SyncLanguage = {
  t: (text, ...values) => text.replace(/\{(\d)\}/g, (_, at) => String(values[Number(at)])),
  decimal: withPoint,
  rhythm: (hertz) => rhythmText(hertz),
}

const SELF = {
  'in-step': SENTENCES.selfInStep,
  'out-of-step': SENTENCES.selfOutOfStep,
  warming: SENTENCES.selfWarming,
  unknown: SENTENCES.selfUnknown,
  silent: SENTENCES.selfSilent,
  none: SENTENCES.selfNone,
}

const UNSIGNED = {
  alone: SENTENCES.unsignedAlone,
  off: SENTENCES.unsignedOff,
  pending: SENTENCES.unsignedPending,
  halted: SENTENCES.unsignedHalted,
  'no-sites': SENTENCES.unsignedNoSites,
}

const UNITS = { operators: SENTENCES.operators, voters: SENTENCES.voters, sites: SENTENCES.siteCount }

/** Formats T_sync or T_global, such as `0.67`. */
export function formatT(value: number | null | undefined, { decimal } = ENGLISH): string {
  return typeof value === 'number' ? decimal(value, 2) : '-'
}

/** The sentence that says what T_sync is made from. */
export function describeSource(overview: Omit<SyncOverview, 'nodes'>, { t, rhythm } = ENGLISH): string {
  const { source, headline, reference, signal, rhythmHz, hasSensors, feedsChain } = overview
  if (source === 'clocks' && headline === 'clocks' && feedsChain) return t(SENTENCES.fewSites)
  if (source === 'clocks') return t(feedsChain ? SENTENCES.clocks : hasSensors ? SENTENCES.noFeed : SENTENCES.noSensor)
  const what = `${signal ?? t(SENTENCES.theSites)}${rhythmHz ? ` (${rhythm(rhythmHz)})` : ''}`
  return t(reference === 'sites' ? SENTENCES.sites : SENTENCES.oscillator, what)
}

/** A node's state alone, such as `out of step`. */
export function formatSyncState({ state }: Pick<SyncRow, 'state'>, { t } = ENGLISH): string {
  return t(SENTENCES[state])
}

/** A node's state with its reason, such as `out of step: set its clock, or turn on NTP`. */
export function describeRow(row: SyncRow, language = ENGLISH): string {
  return withReason(formatSyncState(row, language), row, language)
}

/** The same for the line `T_sync`, such as `this node is in step`. */
export function describeSelf({ self }: Pick<SyncOverview, 'self'>, language = ENGLISH): string {
  return withReason(language.t(SELF[self.state]), self, language)
}

function withReason(state: string, { reason, frequencyHz, leftS }: SyncRow, { t, rhythm }: SyncLanguage): string {
  if (leftS !== null) return `${state}, ${t(SENTENCES.left, Math.ceil(leftS || 1))}`
  if (reason === null) return state
  const isMeasured = reason === 'frequency' && frequencyHz !== null && frequencyHz > 0
  return `${state}: ${isMeasured ? t(SENTENCES.runsAt, rhythm(frequencyHz)) : t(SENTENCES[reason])}`
}

/** The count that explains a lock, such as `3 of 4 operators in step`. Unequal weights get their share too. */
export function describeCount(
  { count, weightInStep }: Pick<SignedSync, 'count' | 'weightInStep'>,
  { t } = ENGLISH,
): string {
  const percent = Math.round(100 * weightInStep)
  // An operator counts only with most of its sites, so some weight can be in step while no operator is.
  if (count === null || (count.inStep === 0 && percent > 0)) return t(SENTENCES.weight, percent)
  const text = t(UNITS[count.unit], count.inStep, count.of)
  return Math.abs(count.inStep / count.of - weightInStep) < 0.01 ? text : t(SENTENCES.withWeight, text, percent)
}

/** The words for the line `T_global`, such as `locked, with 2 of 3 voters in step; signed in epoch 214`. */
export function describeGlobal(
  { signed, unsigned }: Pick<SyncOverview, 'signed' | 'unsigned'>,
  language = ENGLISH,
): string {
  const { t, rhythm } = language
  if (signed === null) return describeUnsigned(unsigned!, language)
  const { isLocked, frequencyHz, epoch } = signed
  const locked = frequencyHz === null ? SENTENCES.locked : SENTENCES.lockedAt
  const count = describeCount(signed, language)
  return t(SENTENCES.signedIn, t(isLocked ? locked : SENTENCES.notLocked, count, rhythm(frequencyHz ?? 0)), epoch)
}

function describeUnsigned({ reason, nodes }: UnsignedSync, { t }: SyncLanguage): string {
  return t(reason === 'halted' && nodes.length > 0 ? SENTENCES.unsignedAbsent : UNSIGNED[reason], nodes.join(', '))
}

/** The title of the column that `formatOffset` fills, in lower case except for a node's name. */
export function titleOffset(
  { source, reference, lagBehind }: Pick<SyncOverview, 'source' | 'reference' | 'lagBehind'>,
  { t } = ENGLISH,
): string {
  if (source === 'clocks') return t(SENTENCES.offset)
  if (reference === 'oscillator') return t(SENTENCES.angleTitle)
  return lagBehind === null ? t(SENTENCES.lag) : t(SENTENCES.behind, lagBehind)
}

/** A clock's offset, such as `+4.2 s`, or a site's lag. Against the oscillator, a lag is only an angle. */
export function formatOffset(
  { offsetMs, lag }: Pick<SyncRow, 'offsetMs' | 'lag'>,
  { reference }: Pick<SyncOverview, 'reference'>,
  { decimal } = ENGLISH,
): string {
  if (offsetMs !== null) {
    const size = Math.abs(offsetMs)
    return `${offsetMs > 0 ? '+' : offsetMs < 0 ? '-' : ''}${size < 1000 ? `${Math.round(size)} ms` : spanText(size, decimal)}`
  }
  if (lag === null) return '-'
  if (reference === 'oscillator') return `${Math.round(-lag.degrees) || 0}°`
  return `${spanText(lag.ms, decimal)} (${tenths(lag.degrees, decimal)}°)`
}
