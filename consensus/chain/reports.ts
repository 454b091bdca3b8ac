import { sha256 } from '../../protocols/shared/sha256.ts'
import { compareBytes, equalBytes } from '../light/bytes.ts'
import { partsOf } from '../light/powers.ts'
import { maxNames, type Witness } from './certificate.ts'
import { hex } from './cid.ts'
import { judgeEvents, knowsEvents } from './events.ts'
import { MAX_MEMBERS, MAX_REPORTS } from './limits.ts'
import { countedAmong, knowsReferences, usedReference, siteValueOf, verdictOf } from './reference.ts'
import { agreementOf, countsSites, hasSummaries, sitesOf, withWeight, type WeightedT } from './sites.ts'
import { countSites, sweptAgreement } from './summaries/summary-count.ts'
import { isCertified, namesReferences, type SignedSummary } from './summaries/summary.ts'
import type { ComplexQ30, EpochDecision, EpochHeader, MeshState, Operator, Reporter, SiteValue } from './types.ts'
import { includesKey, isOneHonest, totalPower } from './validators.ts'

/** A report whose signature and numbers hold (`/kairos/phase/1`), by its bytes alone. */
export interface OpenedReport extends SiteValue {
  readonly author: Uint8Array
  readonly epoch: number
  /** ω in rad/s. A report of version 1 has none. */
  readonly omega?: number
  /** How often the author repeats the report while its epoch lasts. */
  readonly periodMs?: number
  /** Present if the envelope is a cell's summary, which takes the place of its sites' reports. */
  readonly summary?: SignedSummary
}

/**
 * @param digest - sha-256 of the envelope in hex, for use as a cache key
 * @returns undefined for bytes that are no report of this mesh, or one whose T_sync is not the mean of its halves
 */
export type OpenReport = (envelope: Uint8Array, digest: string) => OpenedReport | undefined

export interface Agreement {
  /** ⌊Σ w·T / totalWeight⌋: silent weight is zero T */
  readonly t: ComplexQ30
  readonly median: ComplexQ30
  readonly agreeingWeight: number
  readonly collapsed: boolean
}

/** T_global, median and decision (docs/internals/coherence.md P7, P8, P11), the same bits on every machine. */
export type Agree = (reports: readonly WeightedT[], threshold: number, totalWeight: number) => Agreement

/** One report that more than a third of the power says it holds. */
export interface Named {
  readonly reporter: Reporter
  readonly digest: Uint8Array
  /** keys of the validators that name it */
  readonly holders: readonly Uint8Array[]
}

/**
 * Whose reports of the epoch after `state` count. Where not all members fit into the validators' extensions, each
 * operator has some, its signal sites first. These share its weight, so no weight is lost.
 *
 * @returns by key
 */
export function reportersAfter(state: Weighing): readonly Reporter[] {
  const known = reporters.get(state)
  if (known !== undefined) return known
  const found = inTurns(state)
  reporters.set(state, found)
  return found
}

/** Cached because it is needed for every precommit. */
const reporters = new WeakMap<Weighing, readonly Reporter[]>()

function inTurns({ operators, validators, policy }: Weighing): Reporter[] {
  // An extension names one summary for each cell, so there is room for all members.
  const room = hasSummaries(policy) ? MAX_MEMBERS : Math.min(MAX_REPORTS, maxNames(validators.length))
  const inTurn: Reporter[] = []
  const queues = withWeight(operators).map((operator) => ({ cell: operator.cell, members: sitesFirst(operator) }))
  const turns = Math.max(0, ...operators.map(({ members }) => members.length))
  for (let turn = 0; turn < turns && inTurn.length < room; turn++) {
    for (const { cell, members } of queues) {
      const key = members[turn]
      if (key !== undefined) inTurn.push({ key, cell })
    }
  }
  return inTurn.slice(0, room).sort((a, b) => compareBytes(a.key, b.key))
}

function sitesFirst(operator: Operator): readonly Uint8Array[] {
  if (operator.sites === undefined) return operator.members
  const sites = sitesOf(operator)
  return [...sites, ...operator.members.filter((member) => !includesKey(sites, member))]
}

/**
 * Returns the reports that the next block must carry: those that more than 1/3 of *all* the power names. A third of
 * only the certificate's power could consist of liars. They could name a report that does not exist, and no block could
 * ever be built.
 *
 * @returns the first report of each author, then second ones, as many as a block has room for; or of each cell
 * the summary that the most power names
 */
export function namedBy(
  witnesses: readonly Witness[],
  { lastValidators: validators, reporters, summarised }: Pick<MeshState, 'lastValidators' | 'reporters' | 'summarised'>,
): Named[] {
  const total = totalPower(validators)
  const found = new Map<string, { reporter: number; digest: Uint8Array; power: number; holders: Uint8Array[] }>()
  for (const { validator, power, extension } of witnesses) {
    for (const [reporter, digest] of extension.reports) {
      const name = `${reporter}/${hex(digest)}`
      const entry = found.get(name) ?? { reporter, digest, power: 0, holders: [] }
      entry.power += power
      entry.holders.push(validator)
      found.set(name, entry)
    }
  }
  const named = [...found.values()].filter(({ power }) => isOneHonest(power, total))
  named.sort((a, b) => a.reporter - b.reporter || compareBytes(a.digest, b.digest))
  const isOfSame = (at: number, before: number): boolean => named[at]!.reporter === named[at - before]?.reporter
  const firsts = named.filter((_, at) => !isOfSame(at, 1))
  // Two reports prove that an author has equivocated. A third changes nothing, and there could be any number.
  const seconds = named.filter((_, at) => isOfSame(at, 1) && !isOfSame(at, 2))
  const ofCells = (): typeof named =>
    [...Map.groupBy(named, ({ reporter }) => reporters[reporter]!.cell).values()].map((all) =>
      all.reduce((most, one) => (one.power > most.power ? one : most)),
    )
  const ordered = summarised ? ofCells() : [...firsts, ...seconds]
  return ordered
    .slice(0, MAX_REPORTS)
    .map(({ reporter, digest, holders }) => ({ reporter: reporters[reporter]!, digest, holders }))
}

export interface IncludedReport extends OpenedReport {
  readonly bytes: Uint8Array
}

export function includedOf(report: OpenedReport, bytes: Uint8Array): IncludedReport {
  const { author, epoch, omega, summary } = report
  return {
    ...siteValueOf(report),
    author,
    epoch,
    bytes,
    ...(omega !== undefined && { omega }),
    ...(summary && { summary }),
  }
}

/** A report or a summary may name a reference or an event only once the chain has seen a motion for that policy key. */
export function isReadable(
  { reference, summary, slip, event }: Pick<OpenedReport, 'reference' | 'summary' | 'slip' | 'event'>,
  state: Pick<MeshState, 'version'>,
): boolean {
  if ((slip ?? event ?? summary?.slips ?? summary?.event) !== undefined) return knowsEvents(state)
  return knowsReferences(state) || (reference === undefined && (summary === undefined || !namesReferences(summary)))
}

/** In the order that a block has them: by author, then by bytes. */
export function compareReports(a: IncludedReport, b: IncludedReport): number {
  return compareBytes(a.author, b.author) || compareBytes(a.bytes, b.bytes)
}

/** @returns a code when the reports are not those that are named, each once and in order */
export function checkReports(
  reports: readonly Uint8Array[],
  named: readonly Named[],
  state: Pick<MeshState, 'height' | 'reporters' | 'summarised' | 'version'>,
  open: OpenReport,
): IncludedReport[] | string {
  const wanted = new Map(named.map(({ reporter, digest }) => [hex(digest), reporter]))
  const digests = reports.map((bytes) => hex(sha256(bytes)))
  // This comes before any signature check, so that reports that nobody named cost nothing.
  if (!digests.every((digest) => wanted.has(digest))) return 'E_EPOCH_REPORT_EXTRA'
  if (new Set(digests).size < wanted.size) return 'E_EPOCH_REPORT_MISSING'
  const included: IncludedReport[] = []
  for (const [at, digest] of digests.entries()) {
    const bytes = reports[at]!
    const opened = open(bytes, digest)
    if (opened?.epoch !== state.height || !isBy(wanted.get(digest)!, opened, state)) return 'E_EPOCH_REPORT'
    if (!isReadable(opened, state)) return 'E_EPOCH_REPORT'
    included.push(includedOf(opened, bytes))
  }
  const isOrdered = included.every((each, at) => at === 0 || compareReports(included[at - 1]!, each) < 0)
  return isOrdered ? included : 'E_EPOCH_REPORT_ORDER'
}

function isBy(
  { key, cell }: Reporter,
  { author, summary }: OpenedReport,
  { reporters, summarised }: Pick<MeshState, 'reporters' | 'summarised'>,
): boolean {
  if (summary === undefined) return !summarised && equalBytes(author, key)
  return summarised === true && summary.cell === cell && isCertified(summary, reporters)
}

type Weighing = Pick<MeshState, 'operators' | 'policy' | 'reporters' | 'validators' | 'summarised' | 'reference'>

export type Recomputed = Pick<
  EpochHeader,
  't' | 'median' | 'decision' | 'reference' | 'frequency' | 'dissent' | 'event' | 'split'
>

/** Aggregates an epoch's reports, with the weights of the state before the block that carries them. */
export function recompute(state: Weighing, included: readonly OpenedReport[], agree: Agree): Recomputed {
  const [{ policy }, operators] = [state, withWeight(state.operators)]
  const summaries = included.flatMap(({ summary }) => summary ?? [])
  const { all, counted } = state.summarised ? countSites(state, summaries) : countReports(state, included)
  const weighted = counted.map(({ weight, t }) => ({ weight, re: t[0], im: t[1] }))
  const weight = totalWeightOf(state)
  const totalWeight = weight * partsOf(weight)
  const { t, median, ...aroundMedian } = agree(weighted, policy.collapseThreshold, totalWeight)
  const { agreeingWeight, collapsed } = countsSites(policy)
    ? (state.summarised ? sweptAgreement : agreementOf)(weighted, policy.collapseThreshold, totalWeight)
    : aroundMedian
  const reportingWeight = weighted.reduce((sum, { weight }) => sum + weight, 0)
  const decision: EpochDecision = { collapsed, agreeingWeight, reportingWeight, totalWeight }
  const isLone =
    operators.length === 1 && (state.summarised ? summaries[0]?.sites : sitesOf(operators[0]!).length) === 1
  const init = { all, counted, totalWeight, collapsed, isLone }
  return { t, median, decision, ...verdictOf(state, init), ...judgeEvents(state, init) }
}

interface CountedReport extends OpenedReport {
  readonly operator: Operator
  readonly cell: string
  /** The number of nodes that share the operator's weight. */
  readonly sharers: number
  /** in parts */
  readonly weight: number
}

/** @param included - the reports of one block, in its order */
export function countedReports(state: Weighing, included: readonly OpenedReport[]): CountedReport[] {
  return countReports(state, included).counted
}

function countReports(state: Weighing, included: readonly OpenedReport[]): Record<'all' | 'counted', CountedReport[]> {
  const parts = partsOf(totalWeightOf(state))
  const single = singleReports(state, included)
  const isBySites = countsSites(state.policy)
  const sharing = isBySites ? reportingSites(state) : Map.groupBy(single, ({ operator }) => operator)
  const all = single.flatMap((report) => {
    const { cell, weight } = report.operator
    const sharers: readonly { author: Uint8Array }[] = sharing.get(report.operator) ?? []
    if (isBySites && !sharers.some(({ author }) => equalBytes(author, report.author))) return []
    return { ...report, cell, sharers: sharers.length, weight: Math.floor((weight * parts) / sharers.length) }
  })
  return { all, counted: isBySites ? countedAmong(all, state.policy, usedReference(state)).counted : all }
}

function totalWeightOf({ operators }: Weighing): number {
  return operators.reduce((sum, { weight }) => sum + weight, 0)
}

/** The sites of each operator. A site for whose report the extensions have no room does not hold any weight. */
function reportingSites(state: Weighing): Map<Operator, { author: Uint8Array }[]> {
  const withRoom = new Set(reportersAfter(state).map(({ key }) => hex(key)))
  const authorsOf = (operator: Operator) =>
    sitesOf(operator).flatMap((author) => (withRoom.has(hex(author)) ? { author } : []))
  return new Map(state.operators.map((operator) => [operator, authorsOf(operator)]))
}

/**
 * Keeps the reports of current members that sent exactly one. An author with two reports for an epoch does not count.
 */
function singleReports({ operators, reporters }: Weighing, included: readonly OpenedReport[]) {
  const cells = new Map(reporters.map(({ key, cell }) => [hex(key), cell]))
  const members = new Map(operators.flatMap((operator) => operator.members.map((key) => [hex(key), operator] as const)))
  const isDouble = (at: number): boolean =>
    [at - 1, at + 1].some((other) => {
      const neighbour = included[other]
      return neighbour !== undefined && compareBytes(neighbour.author, included[at]!.author) === 0
    })
  return included
    .filter((_, at) => !isDouble(at))
    .flatMap((report) => {
      const operator = members.get(hex(report.author))
      return operator !== undefined && operator.cell === cells.get(hex(report.author)) ? [{ ...report, operator }] : []
    })
}
