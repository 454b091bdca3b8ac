import { CID } from 'multiformats/cid'
import type { Codec } from '../../protocols/shared/codec.ts'
import { cidOf } from './cid.ts'
import {
  cellName,
  cidBytes,
  complex,
  defineCanonical,
  flag,
  key,
  link,
  listOf,
  oneOf,
  record,
  references,
  refuse,
  tuple,
  whole,
  withOptionals,
  type Read,
} from './fields.ts'
import {
  MAX_CLOCK_VALUE,
  MAX_HEADER_BYTES,
  MAX_HEADER_DISSENTERS,
  MAX_MEMBERS,
  MAX_ROUND,
  MAX_SPLIT_GROUPS,
  MAX_TOTAL_WEIGHT,
} from './limits.ts'
import type {
  AgreedClocks,
  AgreedFrequency,
  Break,
  Dissent,
  EpochDecision,
  EpochHeader,
  Headline,
  SplitGroup,
} from './types.ts'

const power = whole(0, MAX_TOTAL_WEIGHT - 1)

const readRequired = record<
  Omit<EpochHeader, 'recovery' | 'reference' | 'frequency' | 'dissent' | 'event' | 'split' | 'clocks' | 'headline'>
>({
  v: (value) => (value === 1 ? 1 : refuse('of another version')),
  mesh: cidBytes,
  height: whole(1),
  round: whole(0, MAX_ROUND),
  time: whole(),
  proposer: key,
  previous: cidBytes,
  validators: cidBytes,
  nextValidators: cidBytes,
  state: cidBytes,
  precommits: link,
  reports: link,
  attestations: link,
  governance: link,
  evidence: link,
  t: complex,
  median: complex,
  decision: record<EpochDecision>({
    collapsed: flag,
    agreeingWeight: power,
    reportingWeight: power,
    totalWeight: power,
  }),
})

const hertz: Read<number> = (value) => (Number.isFinite(value) ? (value as number) : refuse('not a frequency'))
const dissenter = record<Dissent['named'][number]>({ key, cell: cellName, isIsland: flag })
const group = record<SplitGroup>({
  hz: hertz,
  sites: whole(1),
  named: listOf(record({ key, cell: cellName }), MAX_HEADER_DISSENTERS),
})
const event = withOptionals(
  {
    endMs: whole(),
    voltageLostMs: whole(),
    untrackedMs: whole(),
    lowestHz: hertz,
    highestHz: hertz,
    greatestRateHzPerS: hertz,
  },
  record({ startMs: whole(), nominalHz: hertz }),
)

const inStep = tuple<AgreedClocks['voters']>(whole(0, MAX_MEMBERS), whole(1, MAX_MEMBERS))
const clocks = record<AgreedClocks>({
  t: whole(0, 2 ** 30),
  locked: flag,
  share: whole(0, 2 ** 30),
  voters: inStep,
  operators: inStep,
  named: listOf(tuple<AgreedClocks['named'][number]>(key, whole(0, MAX_CLOCK_VALUE)), MAX_HEADER_DISSENTERS),
})

const read = withOptionals(
  {
    recovery: record<Break>({ height: whole(1), after: whole() }),
    reference: references,
    frequency: record<AgreedFrequency>({ hz: hertz, nominalHz: hertz, fromMs: whole(), toMs: whole() }),
    dissent: record<Dissent>({ sites: whole(1), islands: whole(), named: listOf(dissenter, MAX_HEADER_DISSENTERS) }),
    event,
    split: listOf(group, MAX_SPLIT_GROUPS),
    clocks,
    headline: record<Headline>({ source: oneOf('clocks', 'sensors'), hasSites: flag }),
  },
  readRequired,
)

/** The lists are links, so that pinning a header pins its whole epoch and no other. */
function write(header: EpochHeader): unknown {
  const links = (['precommits', 'reports', 'attestations', 'governance', 'evidence'] as const).map((name) => [
    name,
    CID.decode(header[name]),
  ])
  return { ...header, ...Object.fromEntries(links) }
}

/** ≤ 3240 bytes: a map of the fields of {@link EpochHeader} by their names. */
export const headerCodec: Codec<EpochHeader> = defineCanonical('epoch header', MAX_HEADER_BYTES, read, write)

/** What validators vote for: the CID of the header's bytes. */
export function valueOf(headerBytes: Uint8Array): Uint8Array {
  return cidOf(headerBytes)
}
