import { bandPpm } from '../../../consensus/chain/reference.ts'
import type { Policy } from '../../../consensus/chain/types.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import type {
  ChainSummary,
  Dissenter,
  EpochDocument,
  EpochRow,
  SignedEvent,
  TGlobal,
  ValidatorsDocument,
  Verdict,
} from './schemas.ts'
import { narrowTable } from '../../base/cli/narrow.ts'
import { list, printable, table, humanDuration, counted } from '../../base/cli/text.ts'
import { omegaText, rhythmText } from '../../base/cli/rhythm-text.ts'
import { formatClockRows, formatClocks, formatLockCount, formatTGlobal } from './clocks-text.ts'
import { explainMissingVote } from './participation-text.ts'

type Pair = [label: string, value: string]

/** A line names at most this many dissenters. */
const MAX_IN_LINE = 4
const LOW_VALUE = 0.95
const PAST_TENSE = { move: 'moved', vote: 'voted', withdraw: 'withdrawn' }

/** The chain in one line of `status`. */
export function chainText(chain: ChainSummary): string {
  const { height, finalizedMs, behind, problem } = chain
  const head = height === 0 ? 'no epoch is final yet' : `epoch ${height} of ${chain.time}${formatAgreed(chain)}`
  const pace = finalizedMs === null ? '' : `, final after ${ms(finalizedMs.p50)} (p99 ${ms(finalizedMs.p99)})`
  const late = behind === 0 ? '' : `, ${behind} behind`
  const trouble = problem === null ? '' : `; ${problem.message} (${problem.code})${remedyOf(problem)}`
  return `${head}${pace}${late} (${partText(chain)}; rests on the ${chain.trust})${trouble}`
}

function formatAgreed(chain: ChainSummary): string {
  const { tGlobal, clocks, weightAgreeing } = chain
  if (!tGlobal) return ''
  if (tGlobal.source === 'clocks') return `, T_global agreed ${formatClocks(clocks!)}`
  return `, T_global agreed ${formatTGlobal(tGlobal)}${verdictText(chain)}${whyLow(tGlobal, weightAgreeing)}`
}

function verdictText({ frequency, dissent, split }: Omit<Verdict, 'reference'>): string {
  if (split !== undefined) return `, split into ${formatSplit(split)}`
  const at = frequency === undefined ? '' : ` at ${rhythmText(frequency.hz)}`
  return dissent === undefined ? at : `${at}, without ${dissentersText(dissent.sites, dissent.named)}`
}

/** Names the first few of so many sites. */
export function dissentersText(sites: number, named: readonly Pick<Dissenter, 'name' | 'peerId'>[]): string {
  const names = named.slice(0, MAX_IN_LINE).map(({ name, peerId }) => nameOr(name, peerId))
  if (names.length === 0) return counted(sites, 'site')
  return `${names.join(', ')}${sites > names.length ? ` and ${counted(sites - names.length, 'more site')}` : ''}`
}

export function formatSplit(groups: NonNullable<Verdict['split']>): string {
  return groups.map(({ sites, named, hz }) => `${dissentersText(sites, named)} at ${rhythmText(hz)}`).join('; ')
}

export function formatEvent({
  start,
  end,
  lowestHz,
  highestHz,
  greatestRateHzPerS,
  voltageLost,
  untracked,
}: SignedEvent): string {
  const parts = [
    end === undefined ? `since ${start}` : `from ${start} to ${end}`,
    lowestHz !== undefined && `lowest ${rhythmText(lowestHz)}`,
    highestHz !== undefined && `highest ${rhythmText(highestHz)}`,
    greatestRateHzPerS !== undefined && `changing by up to ${greatestRateHzPerS.toFixed(3)} Hz/s`,
    untracked !== undefined && `true extreme unknown, because the frequency left the band of --rhythm at ${untracked}`,
    voltageLost !== undefined && `voltage lost at ${voltageLost}`,
  ]
  return parts.filter(Boolean).join(', ')
}

/** A halted chain may stay so for good, so the line names the way out. */
function remedyOf({ code, hint }: NonNullable<ChainSummary['problem']>): string {
  return hint !== undefined && /^E_(MESH_NO_QUORUM|MESH_HALTED|CHAIN_RECOVER)/.test(code) ? `; ${hint}` : ''
}

function partText(chain: ChainSummary): string {
  const { role, validators } = chain
  if (role === 'follower') return `follows ${counted(validators, 'validator')}`
  return `${validators === 1 ? 'the only validator' : `one of ${validators} validators`}${explainMissingVote(chain)}`
}

const HEADER = ['HEIGHT', 'TIME', 'ROUND', 'PROPOSER', 'REPORTS', 'T_GLOBAL', 'STATE', 'CHANGES', 'EVIDENCE', 'CID']
const AFTER_STATE = HEADER.indexOf('STATE') + 1

export function epochsText(rows: EpochRow[], width?: number): string {
  const drop = ['EVIDENCE', 'CHANGES', 'ROUND', 'REPORTS', 'PROPOSER']
  const ids = ['CID', 'PROPOSER']
  if (rows.every(({ reference, t }) => reference !== 'mesh' || t === null))
    return narrowTable(HEADER, rows.map(columns), width, { ids, drop })
  const verdicts = rows.map((row) => {
    const { frequency, dissent, split } = row
    const dissenters =
      dissent === undefined
        ? split
          ? `split in ${split.length}`
          : '-'
        : dissentersText(dissent.sites, dissent.named.slice(0, 2))
    return columns(row).toSpliced(AFTER_STATE, 0, frequency === undefined ? '-' : rhythmText(frequency.hz), dissenters)
  })
  return narrowTable(HEADER.toSpliced(AFTER_STATE, 0, 'FREQUENCY', 'DISSENT'), verdicts, width, { ids, drop })
}

function formatState({ tGlobal, clocks }: EpochRow): string {
  if (tGlobal === null) return '-'
  const lock = `${tGlobal.source} ${tGlobal.isLocked ? 'locked' : 'not locked'}`
  return tGlobal.source === 'clocks' ? `${lock}, ${formatLockCount(clocks!.count)}` : lock
}

function columns(row: EpochRow): string[] {
  return [
    String(row.height),
    row.time,
    String(row.round),
    nameOr(row.proposerName, row.proposer),
    String(row.reports),
    row.tGlobal?.value.toFixed(2) ?? '-',
    formatState(row),
    String(row.governance),
    String(row.evidence),
    row.cid,
  ]
}

/** @param isLong - adds the complex values and |T|², which only the mathematics needs */
export function epochText(epoch: EpochDocument, width?: number, isLong = false): string {
  const { certificate, decision } = epoch
  const parts = [
    list([...headPairs(epoch, isLong), ...factPairs(epoch)], width),
    `\nSigned by ${share(certificate.power, certificate.total)} of the power, in round ${certificate.round}:\n`,
    table(
      ['SIGNER', 'POWER'],
      certificate.signers.map(({ peerId, name, power }) => [nameOr(name, peerId), share(power, certificate.total)]),
    ),
  ]
  if (epoch.clockRows !== undefined) parts.push(`\n${formatClockRows(epoch.clockRows)}`)
  const { summaries = [] } = epoch
  if (epoch.reportRows.length + summaries.length === 0) return parts.join('')
  const { reporting: heard = 0, agreeing = 0 } = decision ?? {}
  const reporting = `${Math.round(heard * 100)} % of the weight reports`
  parts.push(`\nReports of epoch ${epoch.height - 1} (${reporting}, ${Math.round(agreeing * 100)} % agrees):\n`)
  if (summaries.length > 0) {
    const header = ['CELL', 'SITES', 'REPORTS', 'COUNTED', ...valueHeader('T_CELL', isLong), 'SIGNED BY']
    parts.push(
      table(
        header,
        summaries.map((summary) => summaryColumns(summary, isLong)),
      ),
    )
  }
  if (epoch.reportRows.length === 0) return parts.join('')
  if (summaries.length > 0) parts.push('\n')
  const hasRhythms = epoch.reportRows.some(({ omega }) => omega !== undefined)
  const isCompared = epoch.reference === 'mesh'
  const rows = epoch.reportRows.map((row) => [
    ...reportColumns(row, isLong),
    ...(hasRhythms ? [row.omega === undefined ? '-' : omegaText(row.omega)] : []),
    ...(isCompared ? [ownFrequencyText(row)] : []),
  ])
  const more = [...(hasRhythms ? ['RHYTHM'] : []), ...(isCompared ? ['FREQUENCY'] : [])]
  parts.push(table(['AUTHOR', 'CELL', ...valueHeader('T_SYNC', isLong), 'COUNTED', ...more], rows))
  return parts.join('')
}

function valueHeader(title: string, isLong: boolean): string[] {
  return isLong ? [title, '|T|²'] : [title]
}

function valueColumns(t: [re: number, im: number], isLong: boolean): string[] {
  const value = Math.hypot(...t)
  return [value.toFixed(2), ...(isLong ? [(value ** 2).toFixed(3)] : [])]
}

function summaryColumns(summary: NonNullable<EpochDocument['summaries']>[number], isLong: boolean): string[] {
  const counts = [summary.sites, summary.reports, summary.counted].map(String)
  return [summary.cell, ...counts, ...valueColumns(summary.t, isLong), printable(summary.signers.join(', '))]
}

function headPairs(epoch: EpochDocument, isLong: boolean): Pair[] {
  return [
    ['epoch', `${epoch.height}, ${epoch.cid}`],
    ['time', epoch.time],
    ['proposed by', `${nameOr(epoch.proposerName, epoch.proposer)} in round ${epoch.round}`],
    ...valuePairs(epoch, isLong),
    ['previous', epoch.previous],
    ...recoveryPairs(epoch),
    ['state before', epoch.state],
    ['validators', epoch.validators.cid],
    ['next validators', epoch.validators.nextCid],
  ]
}

/** The headline comes first, and the other source follows under its own name. */
function valuePairs(epoch: EpochDocument, isLong: boolean): Pair[] {
  const { tGlobal, t, decision, median, inStep, clocks } = epoch
  const ofClocks: Pair[] = clocks ? [[tGlobal?.source === 'clocks' ? 'T_global' : 'clocks', formatClocks(clocks)]] : []
  if (t === null || decision === null || median === null) return ofClocks
  const sensors = { source: 'sensors', value: Math.hypot(...t), isLocked: decision.collapsed } as const
  const ofSensors = `${formatTGlobal(sensors)}${whyLow(sensors, decision.agreeing)}`
  const values: Pair[] =
    tGlobal?.source === 'sensors' ? [['T_global', ofSensors], ...ofClocks] : [...ofClocks, ['sensors', ofSensors]]
  const details: Pair[] = [
    ['mean', `${point(t)}, |T|² ${epoch.magnitudeSquared!.toFixed(3)}${decision.collapsed ? ', phase-locked' : ''}`],
    ['median', point(median)],
  ]
  return [
    ...values,
    ...(isLong ? details : []),
    ...(inStep === undefined ? [] : [['in step', formatLockCount(inStep)] as Pair]),
    ...verdictPairs(epoch),
    ...epoch.reportRows.flatMap(listClaims),
    ...(epoch.summaries ?? []).flatMap(listUnnamedClaims),
  ]
}

/** What one site has signed beside its T and its frequency. */
export function listClaims({ name, peerId, event, slip }: EpochDocument['reportRows'][number]): Pair[] {
  const pace = slip === 'steady' ? 'it keeps its pace while others slip' : `it runs ${slip} than the others`
  const claims = [...(event ? [formatEvent(event)] : []), ...(slip ? [pace] : [])]
  return claims.map((claim) => ['site’s word', `${nameOr(name, peerId)} says: ${claim}`])
}

function listUnnamedClaims({ cell, reports, events = [] }: NonNullable<EpochDocument['summaries']>[number]): Pair[] {
  const caveat = events.length > 1 ? ' (each value is ranked by itself)' : ''
  return (reports === 1 ? [] : events).map((event) => [
    'site’s word',
    `${counted(event.sites, 'site')} of the cell ${cell} ${event.sites === 1 ? 'says' : 'say'}: ${formatEvent(event)}${caveat}`,
  ])
}

function verdictPairs({ reference, frequency, dissent, event, split, collapsed }: EpochDocument): Pair[] {
  const pairs: Pair[] = [['reference', reference === 'mesh' ? 'the mesh' : 'the oscillator']]
  if (frequency !== undefined)
    pairs.push(['frequency', `${rhythmText(frequency.hz)}, the mean from ${frequency.from} to ${frequency.to}`])
  else if (reference === 'mesh')
    pairs.push([
      'frequency',
      `unknown, because ${collapsed ? 'too few sites have measured it' : 'the sensors are not locked'}`,
    ])
  if (event !== undefined) pairs.push(['event', formatEvent(event)])
  if (split !== undefined) pairs.push(['split', formatSplit(split)])
  if (dissent === undefined) return pairs
  for (const { name, peerId, cell, isIsland, frequencyHz } of dissent.named) {
    const at = frequencyHz === undefined ? '' : ` at ${rhythmText(frequencyHz)}`
    pairs.push(['dissent', `${nameOr(name, peerId)} of cell ${cell}, ${isIsland ? 'an island' : 'out of step'}${at}`])
  }
  const unnamed = dissent.sites - dissent.named.length
  return unnamed === 0 ? pairs : [...pairs, ['dissent', `${counted(unnamed, 'site')} that the epoch does not name`]]
}

function ownFrequencyText({ frequencyHz, isWarming }: EpochDocument['reportRows'][number]): string {
  if (isWarming) return 'warming up'
  return frequencyHz === undefined ? '-' : rhythmText(frequencyHz)
}

function recoveryPairs({ height, recovery }: EpochDocument): Pair[] {
  if (recovery === undefined) return []
  const where = recovery.height === height ? 'by this epoch' : `at epoch ${recovery.height}`
  return [['last break', `the chain halted after epoch ${recovery.after} and was recovered ${where}`]]
}

/** Lists the attestations, governance commands and evidence. Most epochs have none. */
function factPairs({ attestations, governanceRows, evidenceRows }: EpochDocument): Pair[] {
  return [
    ...attestations.map(({ cell, epoch, root, t, revoked }): Pair => {
      const own = t === null ? 'no T_cell' : `T_cell ${point(t)}`
      const gone = revoked.length === 0 ? '' : `; revokes ${revoked.join(', ')}`
      return ['attested', `cell ${cell}, epoch ${epoch}, state ${root}, ${own}${gone}`]
    }),
    ...governanceRows.map(({ by, kind, text }): Pair => [PAST_TENSE[kind], `${text}, by ${by}`]),
    ...evidenceRows.map(({ key, height, kind }): Pair => [
      'evidence',
      `${key} contradicted itself at ${height} (${kind})`,
    ]),
  ]
}

function reportColumns(
  { name, peerId, cell, t, counted }: EpochDocument['reportRows'][number],
  isLong: boolean,
): string[] {
  return [nameOr(name, peerId), cell, ...valueColumns(t, isLong), counted ? 'yes' : 'no']
}

export function nameOr(name: string, peerId: string): string {
  return printable(name === '' ? peerId : name)
}

/** A point of the unit disc. */
export function point([re, im]: [re: number, im: number]): string {
  return `${re.toFixed(4)} ${im < 0 ? '-' : '+'} ${Math.abs(im).toFixed(4)}i`
}

/** A part as percent. */
export function share(part: number, total: number): string {
  return total === 0 ? '0 %' : `${((100 * part) / total).toFixed(1)} %`
}

/** Two thirds of the weight make a lock, so a low mean beside it needs an explanation. */
function whyLow({ value, isLocked }: Pick<TGlobal, 'value' | 'isLocked'>, agreeing: number | undefined): string {
  if (!isLocked || value >= LOW_VALUE || agreeing === undefined) return ''
  return ` (${Math.round(100 * agreeing)} % of the weight agrees; T_global is the mean of all sites)`
}

function ms(value: number): string {
  return `${value < 10 ? value.toFixed(1) : Math.round(value)} ms`
}

/** 2³⁰: I_c of the policy is in Q1.30. */
export const ONE_Q30 = 2 ** 30

const OPERATOR_HEADER = ['OPERATOR', 'CELL', 'WEIGHT', 'NODE', 'VOTES', 'POWER', 'CONNECTED', 'PEER', 'ATTESTED']

export function validatorsText(document: ValidatorsDocument, width?: number): string {
  const { operators, total, toleratedFaults, height, policy, next, out, revoked } = document
  const faults = toleratedFaults === 0 ? 'none of them may be Byzantine' : `${toleratedFaults} of them may be Byzantine`
  const voting = operators.flatMap(({ members }) => members.filter(({ isValidator }) => isValidator)).length
  const facts: [string, string][] = [
    ['epoch', String(height)],
    ['who', `${counted(voting, 'validator')} of ${counted(operators.length, 'operator')}; ${faults}`],
    ['next', `${counted(next.validators.length, 'validator')} from epoch ${next.height} on`],
    ...policyPairs(policy),
    ...sitePairs(document),
    ...referencePairs(document),
    ...resolutionPairs(document.resolutions),
    ...out.map((key): [string, string] => ['out for good', key]),
    ...revoked.map((row): [string, string] => ['revoked', `${row.peerId}, by cell ${row.cell} in epoch ${row.height}`]),
  ]
  const rows = operators.flatMap((operator) => operator.members.map((_, i) => operatorColumns(operator, i, total)))
  const drop = ['ATTESTED', 'PEER', 'CELL', 'CONNECTED']
  return `${narrowTable(OPERATOR_HEADER, rows, width, { ids: ['PEER', 'NODE'], drop })}\n${list(facts, width)}`
}

export function resolutionPairs(resolutions: ValidatorsDocument['resolutions'] = []): Pair[] {
  return resolutions.map(({ name, document, height }) => [
    'resolution',
    `${name} is ${document}, since epoch ${height}`,
  ])
}

type Operator = ValidatorsDocument['operators'][number]

/** The operator's attestation appears only in the row of its first node. */
function operatorColumns(operator: Operator, index: number, total: number): string[] {
  const member = operator.members[index]!
  return [
    operator.name,
    operator.cell,
    String(operator.weight),
    `${nameOr(member.name, member.peerId)}${member.isSelf ? ' (this)' : ''}`,
    member.isValidator ? 'yes' : 'no',
    member.isValidator ? share(member.power, total) : '-',
    member.isSelf || member.isConnected ? 'yes' : 'no',
    member.peerId,
    index === 0 ? attestedText(operator) : '',
  ]
}

function attestedText({ attested }: Operator): string {
  if (attested === null) return '-'
  return `epoch ${attested.epoch}${attested.t === null ? '' : `, T_cell ${point(attested.t)}`}`
}

function policyPairs(policy: Policy): [string, string][] {
  const pace = `an epoch every ${pause(policy.epochMs)}, every ${pause(policy.idleEpochMs)} while nothing changes`
  return [
    ['pace', pace],
    ['trusting period', humanDuration(policy.trustingMs / 1000)],
    ['in step', `from a T_sync of ${Math.sqrt(policy.collapseThreshold / ONE_Q30).toFixed(3)}`],
    ['of one operator', `at most ${counted(policy.maxValidators, 'validator')}`],
    ['two votes', policy.doubleVote === 'remove' ? 'put a validator out for good' : 'are noted'],
    ...(policy.version ? [] : [['rules', `those of an earlier release; see ${kairos('doctor')}`] as Pair]),
  ]
}

function sitePairs({ policy: { rhythm }, operators }: ValidatorsDocument): Pair[] {
  const sites = operators.flatMap(({ members }) => members.filter(({ isSite }) => isSite))
  const names = sites.map(({ name, peerId }) => nameOr(name, peerId)).join(', ')
  return [
    ['signal sites', `${names || 'no full node'}; ${kairos('coherence')} also shows the light nodes`],
    ['rhythm', typeof rhythm === 'number' ? omegaText(rhythm) : 'the one with the most weight'],
  ]
}

function referencePairs({ reference, policy }: ValidatorsDocument): Pair[] {
  const now = `the ${reference.inForce}`
  const band: Pair = [
    'frequency band',
    `${bandPpm(policy, 50) / 1e4} % around the rhythm${policy.frequencyBandPpm === undefined ? ', if that is the mains' : ''}`,
  ]
  return [
    ['reference', reference.policy === 'auto' ? `auto, which is now ${now}` : now],
    ...(reference.policy === 'oscillator' ? [] : [band]),
  ]
}

function pause(ms: number): string {
  return ms < 100 ? `${ms} ms` : humanDuration(ms / 1000)
}
