import type { CommitCertificate, Validator } from '../../wasm/bft/types.ts'
import { cidOf } from '../chain/cid.ts'
import type {
  AgreedClocks,
  AgreedEvent,
  AgreedFrequency,
  Break,
  ComplexQ30,
  Dissent,
  EpochDecision,
  EpochHeader,
  Headline,
  References,
  SplitGroup,
} from '../chain/types.ts'
import { compareBytes } from './bytes.ts'
import { encode, type Data } from './cbor.ts'
import {
  bytesOf,
  cidBytesOf,
  decodeWithin,
  fieldsOf,
  flagOf,
  listOf,
  malformed,
  textOf,
  tupleOf,
  wholeOf,
  type Limits,
} from './read.ts'
import type { ValidatorSet } from './skip.ts'

/**
 * Readers of the chain's blocks for pages: the same bytes as the codecs of consensus/chain, which a test compares, in
 * a tenth of their size.
 */
const MAX_VALIDATORS = 64
const MAX_POWER = 2 ** 33 - 1
const HEADER: Limits = { maxBytes: 3240, maxItems: 286 }
const OPTIONAL = ['recovery', 'reference', 'frequency', 'dissent', 'event', 'split', 'clocks', 'headline'] as const
const MAX_DISSENTERS = 12
const MAX_GROUPS = 4
const MAX_CLOCK_VALUE = 203
const EVENT_OPTIONS = ['endMs', 'voltageLostMs', 'untrackedMs', 'lowestHz', 'highestHz', 'greatestRateHzPerS']
const SET: Limits = { maxBytes: 4096, maxItems: 3 * MAX_VALIDATORS + 1 }
const CERTIFICATE: Limits = { maxBytes: 8192, maxItems: 3 * MAX_VALIDATORS + 5 }

export function readHeader(bytes: Uint8Array): EpochHeader {
  const fields = decodeWithin('a header', bytes, HEADER)
  const optional = OPTIONAL.filter((name) => fields instanceof Map && fields.has(name))
  const {
    v,
    height,
    round,
    time,
    proposer,
    t,
    median,
    decision,
    recovery,
    reference,
    frequency,
    dissent,
    event,
    split,
    clocks,
    headline,
    ...cids
  } = fieldsOf(
    'a header',
    fields,
    ...optional,
    ...(['v', 'mesh', 'height', 'round', 'time', 'proposer', 'previous', 'validators', 'nextValidators'] as const),
    ...(['state', 'precommits', 'reports', 'attestations', 'governance', 'evidence'] as const),
    ...(['t', 'median', 'decision'] as const),
  )
  if (v !== 1) throw malformed('the epoch is of a later version than this program reads')
  const read = (name: keyof typeof cids): Uint8Array => cidBytesOf(`${name} of a header`, cids[name])
  return {
    v,
    mesh: read('mesh'),
    height: wholeOf('the height', height, 1),
    round: wholeOf('the round', round),
    time: wholeOf('the time', time),
    proposer: bytesOf('the proposer', proposer, 32),
    previous: read('previous'),
    validators: read('validators'),
    nextValidators: read('nextValidators'),
    state: read('state'),
    precommits: read('precommits'),
    reports: read('reports'),
    attestations: read('attestations'),
    governance: read('governance'),
    evidence: read('evidence'),
    t: complexOf(t),
    median: complexOf(median),
    decision: decisionOf(decision),
    ...(recovery !== undefined && { recovery: breakOf(recovery) }),
    ...(reference !== undefined && { reference: referencesOf(reference) }),
    ...(frequency !== undefined && { frequency: frequencyOf(frequency) }),
    ...(dissent !== undefined && { dissent: dissentOf(dissent) }),
    ...(event !== undefined && { event: readEvent(event) }),
    ...(split !== undefined && { split: listOf('the split', split, MAX_GROUPS).map(readGroup) }),
    ...(clocks !== undefined && { clocks: readClocks(clocks) }),
    ...(headline !== undefined && { headline: readHeadline(headline) }),
  }
}

function readHeadline(value: Data): Headline {
  const { source, hasSites } = fieldsOf('the headline', value, 'source', 'hasSites')
  if (source !== 'clocks' && source !== 'sensors') throw malformed('the source of the headline is unknown')
  return { source, hasSites: flagOf('hasSites', hasSites) }
}

function readClocks(value: Data): AgreedClocks {
  const fields = fieldsOf('the clocks', value, 't', 'locked', 'share', 'voters', 'operators', 'named')
  const countOf = (pair: Data): AgreedClocks['voters'] => {
    const [inStep, all] = tupleOf('a count', pair, 2)
    return [wholeOf('those in step', inStep!), wholeOf('their number', all!, 1)]
  }
  return {
    t: wholeOf('their T', fields.t, 0, 2 ** 30),
    locked: flagOf('locked', fields.locked),
    share: wholeOf('their share', fields.share, 0, 2 ** 30),
    voters: countOf(fields.voters),
    operators: countOf(fields.operators),
    named: listOf('their names', fields.named, MAX_DISSENTERS).map((one) => {
      const [key, clock] = tupleOf('a clock', one, 2)
      return [bytesOf('a key', key!, 32), wholeOf('its value', clock!, 0, MAX_CLOCK_VALUE)]
    }),
  }
}

function referencesOf(value: Data): References {
  const { used, next } = fieldsOf('the reference', value, 'used', 'next')
  if ((used === 'mesh' || used === 'oscillator') && (next === 'mesh' || next === 'oscillator')) return { used, next }
  throw malformed('the epoch has a reference that this program does not know')
}

function frequencyOf(value: Data): AgreedFrequency {
  const { hz, nominalHz, fromMs, toMs } = fieldsOf('the frequency', value, 'hz', 'nominalHz', 'fromMs', 'toMs')
  return {
    hz: readHertz(hz),
    nominalHz: readHertz(nominalHz),
    fromMs: wholeOf('its beginning', fromMs),
    toMs: wholeOf('its end', toMs),
  }
}

function dissentOf(value: Data): Dissent {
  const { sites, islands, named } = fieldsOf('the dissent', value, 'sites', 'islands', 'named')
  return {
    sites: wholeOf('its sites', sites, 1),
    islands: wholeOf('its islands', islands),
    named: listOf('its names', named, MAX_DISSENTERS).map((one) => {
      const { key, cell, isIsland } = fieldsOf('a dissenter', one, 'key', 'cell', 'isIsland')
      return { key: bytesOf('a key', key, 32), cell: textOf('a cell', cell), isIsland: flagOf('isIsland', isIsland) }
    }),
  }
}

function readEvent(value: Data): AgreedEvent {
  const given = EVENT_OPTIONS.filter((name) => value instanceof Map && value.has(name))
  const fields = Object.entries(fieldsOf('the event', value, 'startMs', 'nominalHz', ...given))
  const numbers = fields.map(([name, one]) => [name, name.endsWith('Ms') ? wholeOf(name, one) : readHertz(one)])
  return Object.fromEntries(numbers) as AgreedEvent
}

function readGroup(value: Data): SplitGroup {
  const { hz, sites, named } = fieldsOf('a group', value, 'hz', 'sites', 'named')
  return {
    hz: readHertz(hz),
    sites: wholeOf('its sites', sites, 1),
    named: listOf('its names', named, MAX_DISSENTERS).map((one) => {
      const { key, cell } = fieldsOf('a site', one, 'key', 'cell')
      return { key: bytesOf('a key', key, 32), cell: textOf('a cell', cell) }
    }),
  }
}

function readHertz(value: Data): number {
  if (typeof value === 'number') return value
  throw malformed('the frequency is not a number')
}

function breakOf(value: Data): Break {
  const { height, after } = fieldsOf('a recovery', value, 'height', 'after')
  return { height: wholeOf('its height', height, 1), after: wholeOf('the epoch before it', after) }
}

function complexOf(value: Data): ComplexQ30 {
  const [re, im] = tupleOf('a complex number', value, 2).map((part) => wholeOf('its part', part, -(2 ** 30), 2 ** 30))
  return [re!, im!]
}

function decisionOf(value: Data): EpochDecision {
  const fields = fieldsOf('a decision', value, 'collapsed', 'agreeingWeight', 'reportingWeight', 'totalWeight')
  const weight = (each: Data): number => wholeOf('a weight', each, 0, MAX_POWER)
  return {
    collapsed: flagOf('collapsed', fields.collapsed),
    agreeingWeight: weight(fields.agreeingWeight),
    reportingWeight: weight(fields.reportingWeight),
    totalWeight: weight(fields.totalWeight),
  }
}

/** [[key, power]…] in the order of the keys. */
export function readSet(bytes: Uint8Array): ValidatorSet {
  const pairs = listOf('a validator set', decodeWithin('a validator set', bytes, SET), MAX_VALIDATORS)
  const validators = pairs.map((pair): Validator => {
    const [key, power] = tupleOf('a validator', pair, 2)
    return { key: bytesOf('a key', key!, 32), power: wholeOf('a power', power!, 1, MAX_POWER) }
  })
  if (validators.some(({ key }, i) => i > 0 && compareBytes(validators[i - 1]!.key, key) >= 0)) {
    throw malformed('the validators of a set are not in the order of their keys')
  }
  return { cid: cidOf(bytes), validators }
}

export function encodeSet(validators: readonly Validator[]): Uint8Array {
  return encode(validators.map(({ key, power }) => [key, power]))
}

/** [height, round, value, [[key, signature]…]] */
export function readCertificate(bytes: Uint8Array): CommitCertificate {
  const content = decodeWithin('a certificate', bytes, CERTIFICATE)
  const [height, round, value, signatures] = tupleOf('a certificate', content, 4)
  return {
    height: wholeOf('the height', height!, 1),
    round: wholeOf('the round', round!, 0, 2 ** 31 - 1),
    value: bytesOf('the value', value!, 36),
    signatures: listOf('the signatures', signatures!, MAX_VALIDATORS).map((pair) => {
      const [validator, signature] = tupleOf('a signature', pair, 2)
      return { validator: bytesOf('a key', validator!, 32), signature: bytesOf('a signature', signature!, 64) }
    }),
  }
}

/** Omits the vote extensions, which are not needed to verify the decision. */
export function encodeCertificate({ height, round, value, signatures }: CommitCertificate): Uint8Array {
  return encode([height, round, value, signatures.map(({ validator, signature }) => [validator, signature])])
}
