import { openAttestation } from '../../../consensus/chain/attestation-codec.ts'
import { openCommand } from '../../../consensus/chain/command-codec.ts'
import { hasSensors } from '../../../consensus/chain/headline.ts'
import { evidenceCodec } from '../../../consensus/chain/evidence-codec.ts'
import { countedReports } from '../../../consensus/chain/reports.ts'
import { nextReference } from '../../../consensus/chain/reference.ts'
import { countSites } from '../../../consensus/chain/summaries/summary-count.ts'
import { summariesIn } from '../../../consensus/chain/summaries/summary.ts'
import type { ComplexQ30, EpochHeader, FinalEpoch, MeshState } from '../../../consensus/chain/types.ts'
import type { CommitCertificate, Validator } from '../../../consensus/bft/index.ts'
import { kairos, suggest } from '../../../protocols/shared/advice.ts'
import { toleratedFaults } from '../../../protocols/admission/index.ts'
import { isMeanOfHalves, isReport, readReport, type PhaseReport } from '../../../protocols/phase/index.ts'
import { cidText } from '../../../consensus/light/text.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { Q30_ONE } from '../../../wasm/index.ts'
import { someOf } from '../../base/cli/text.ts'
import { countedReport } from './epochs/epoch-ports.ts'
import type { EpochDocument, EpochRow, ValidatorsDocument, ChainSummary } from './schemas.ts'
import { countLock, listClocks } from './reports/lock-rows.ts'
import { reportCount, summaryRows } from './reports/summary-rows.ts'
import { changeText } from './motions/rows.ts'
import { describeReport, describeSensors, describeTGlobal, dissentIn, verdictRow } from './reports/verdict-rows.ts'
import { totalPower } from '../../../consensus/chain/index.ts'
import type { Named } from './peer-names.ts'
import type { ChainHead } from './chain.ts'
import { WAY_OUT } from './recovery/problems.ts'
import type { ChainCounters } from './counters.ts'

/** What this node knows of the keys on the chain. */
export interface Naming {
  named: (key: Uint8Array) => Named
  isSelf: (key: Uint8Array) => boolean
  isConnected: (key: Uint8Array) => boolean
  /** Whether this node is a full node of the cell, or is connected to one. */
  reachesCell?: (cell: string) => boolean
  /** empty for a key that is no member any more */
  cellOf: (key: Uint8Array) => string
  /** The cell in the key's certificate, if this node has verified one. */
  certifiedCell?: (key: Uint8Array) => string | undefined
}

type Names = Pick<Naming, 'named' | 'cellOf' | 'certifiedCell'>

export function epochRow({ block, certificate }: FinalEpoch, naming: Names): EpochRow {
  const { header } = block
  const proposer = naming.named(header.proposer)
  return {
    height: header.height,
    cid: cidText(certificate.value),
    time: new Date(header.time).toISOString(),
    round: certificate.round,
    proposer: proposer.peerId,
    proposerName: proposer.name,
    reports: reportCount(block),
    ...describeSensors(header),
    ...verdictRow(header, naming),
    evidence: block.evidence.length,
    governance: block.governance.length,
  }
}

/**
 * @param validators - the set that decided the epoch; if it is no longer stored, it is empty and all powers are 0
 * @param before - the state before the epoch; without it, reports of other rhythms or of no site are shown as counted
 */
export function epochDocument(
  final: FinalEpoch,
  validators: readonly Validator[],
  naming: Names,
  before?: MeshState,
): EpochDocument {
  const { header } = final.block
  const { collapsed, agreeingWeight, reportingWeight, totalWeight } = header.decision
  const part = (weight: number): number => (totalWeight === 0 ? 0 : weight / totalWeight)
  const inStep = before && final.block.reports.length > 0 ? countLock(final.block, before) : undefined
  return {
    ...epochRow(final, naming),
    previous: cidText(header.previous),
    state: cidText(header.state),
    ...(header.recovery === undefined ? {} : { recovery: { ...header.recovery } }),
    median: hasSensors(header) ? complexOf(header.median) : null,
    decision: hasSensors(header)
      ? { collapsed, agreeing: part(agreeingWeight), reporting: part(reportingWeight) }
      : null,
    validators: { cid: cidText(header.validators), nextCid: cidText(header.nextValidators) },
    certificate: certificateDocument(final.certificate, validators, naming),
    ...listRows(final, naming, before),
    ...(inStep && { inStep }),
    ...(before && header.clocks && { clockRows: listClocks(final.block, before, naming) }),
  }
}

function certificateDocument(
  { round, signatures }: CommitCertificate,
  validators: readonly Validator[],
  naming: Names,
) {
  const powers = new Map(validators.map(({ key, power }) => [text(key), power]))
  const signers = signatures.map(({ validator }) => ({
    ...naming.named(validator),
    power: powers.get(text(validator)) ?? 0,
  }))
  const power = signers.reduce((sum, signer) => sum + signer.power, 0)
  return { round, signers, power, total: totalPower(validators) }
}

function listRows({ block }: FinalEpoch, naming: Names, before: MeshState | undefined) {
  const { mesh } = block.header
  const summaries = summariesIn(mesh, block.reports)
  const reports = (summaries.length > 0 ? [] : block.reports).map((bytes) => readReport(bytes, mesh)).filter(isReport)
  const opened = reports.flatMap((report) => countedReport(report) ?? [])
  const counted =
    before && (summaries.length > 0 ? countSites(before, summaries).counted : countedReports(before, opened))
  return {
    ...(before && dissentIn(block.header, counted!, before.policy, naming)),
    ...(summaries.length > 0
      ? summaryRows(summaries, naming, before)
      : { reportRows: reportRows(reports, naming, counted) }),
    attestations: block.attestations.flatMap((bytes) => {
      const opened = openAttestation(mesh, bytes)
      if (typeof opened === 'string') return []
      const { cell, epoch, root, t, revoked } = opened.attestation
      const names = revoked.map((key) => naming.named(key).name)
      return [{ cell, epoch, root: cidText(root), t: t === null ? null : complexOf(t), revoked: names }]
    }),
    governanceRows: block.governance.flatMap((bytes) => {
      // The validators have checked its signature.
      const opened = openCommand(mesh, bytes)
      if (typeof opened === 'string') return []
      const { command } = opened
      const what = command.kind === 'move' ? changeText(command.change) : ballotText(command)
      return [{ by: naming.named(command.by).name, kind: command.kind, text: what }]
    }),
    evidenceRows: block.evidence.map((bytes) => {
      const { validator, height, kind } = evidenceCodec.decode(bytes)
      return { key: naming.named(validator).peerId, height, kind }
    }),
  }
}

/** A report does not count if its author has two reports in the epoch, or if its T is not the mean of its halves. */
function reportRows(
  reports: readonly PhaseReport[],
  { named, cellOf }: Names,
  weighed: readonly { author: Uint8Array | undefined }[] | undefined,
) {
  const said = new Map<string, number>()
  for (const { author } of reports) said.set(text(author), (said.get(text(author)) ?? 0) + 1)
  const counted = weighed && new Set(weighed.map(({ author }) => author && text(author)))
  return reports.map((report) => ({
    ...named(report.author),
    cell: cellOf(report.author),
    t: complexOf(report.sync),
    counted: counted?.has(text(report.author)) ?? (said.get(text(report.author)) === 1 && isMeanOfHalves(report)),
    ...(report.omega !== undefined && { omega: report.omega }),
    ...describeReport(report),
  }))
}

export function validatorsDocument(state: MeshState, { named, isSelf, isConnected }: Naming): ValidatorsDocument {
  const powers = new Map(state.validators.map(({ key, power }) => [text(key), power]))
  return {
    height: state.height,
    operators: state.operators.map(({ name, cell, weight, members, validators, sites = [], attested }) => ({
      name,
      cell,
      weight,
      members: members.map((key) => ({
        ...named(key),
        isValidator: validators.some((one) => text(one) === text(key)),
        isSite: sites.some((one) => text(one) === text(key)),
        power: powers.get(text(key)) ?? 0,
        isSelf: isSelf(key),
        isConnected: isConnected(key),
      })),
      attested:
        attested === undefined
          ? null
          : {
              epoch: attested.epoch,
              root: cidText(attested.root),
              t: attested.t === null ? null : complexOf(attested.t),
            },
    })),
    policy: state.policy,
    reference: {
      policy: state.policy.reference ?? 'oscillator',
      inForce: nextReference(state),
    },
    ...(state.resolutions && { resolutions: [...state.resolutions] }),
    total: totalPower(state.validators),
    toleratedFaults: toleratedFaults(state),
    next: {
      height: state.height + 2,
      validators: state.nextValidators.map(({ key, power }) => ({ peerId: named(key).peerId, power })),
    },
    out: state.out.map((key) => named(key).peerId),
    revoked: state.revoked.map(({ subject, cell, height }) => ({ peerId: named(subject).peerId, cell, height })),
  }
}

function ballotText({ motion, yes }: { motion: Uint8Array; yes?: boolean }): string {
  return `${yes === undefined ? 'the' : yes ? 'for' : 'against'} motion ${motion.toHex().slice(0, 12)}`
}

export function complexOf([re, im]: ComplexQ30): [re: number, im: number] {
  return [re / Q30_ONE, im / Q30_ONE]
}

function squared([re, im]: readonly [number, number]): number {
  return re * re + im * im
}

function text(key: Uint8Array): string {
  return Buffer.from(key).toString('latin1')
}

type LastEpoch = Pick<ChainSummary, 't' | 'collapsed' | 'weightAgreeing'> & { header?: EpochHeader }

interface SummaryInit {
  state: MeshState
  /** The values of the latest epoch; undefined at height 0. */
  last: LastEpoch | undefined
  trust: ChainHead['trust']
  tally: ChainCounters
  /** The number of epochs by which this node lags behind its peers. */
  behind: number
  problem: CodedError | undefined
  isSelf: Naming['isSelf']
  naming?: Names
}

export function summaryOf({ state, last, trust, tally, behind, problem, isSelf, naming }: SummaryInit): ChainSummary {
  const { height, time, head, validators, operators } = state
  const t = last?.t ?? null
  return {
    height,
    cid: cidText(head),
    time: height === 0 ? null : new Date(time).toISOString(),
    role: validators.some(({ key }) => isSelf(key)) ? 'validator' : 'follower',
    finalizedMs: tally.finalizedMs,
    t,
    magnitudeSquared: t === null ? null : squared(t),
    collapsed: last?.collapsed ?? null,
    ...(last?.weightAgreeing !== undefined && { weightAgreeing: last.weightAgreeing }),
    tGlobal: describeTGlobal(last?.header),
    ...(last?.header && naming && verdictRow(last.header, naming)),
    validators: validators.length,
    operators: operators.length,
    toleratedFaults: toleratedFaults(state),
    trust,
    behind,
    problem: problem === undefined ? null : problemOf(problem),
    counters: { ...tally.counters },
  }
}

/** Returns the summary's fields from the last epoch. Its T is computed from the reports of the previous epoch. */
export function lastOf({ block }: FinalEpoch): LastEpoch {
  if (!hasSensors(block.header)) return { t: null, collapsed: null, header: block.header }
  const { t, decision } = block.header
  const { collapsed, agreeingWeight, totalWeight } = decision
  const weightAgreeing = totalWeight === 0 ? 0 : agreeingWeight / totalWeight
  return { t: complexOf(t), collapsed, weightAgreeing, header: block.header }
}

export function problemOf({ code, message, hint, actions, details }: CodedError): NonNullable<ChainSummary['problem']> {
  return {
    code,
    message,
    ...(hint === undefined ? {} : { hint }),
    ...(actions && { actions }),
    ...(details && { details }),
  }
}

/**
 * Names absent nodes, and among several operators also their owners. The chain has the name of every owner, while that
 * of a node is known only after it has connected.
 */
export function nameAbsent(
  nodes: readonly (Named & { owner: string | undefined })[],
  { operators }: { operators: readonly unknown[] },
): string[] {
  const names = nodes.map(({ peerId, name, owner }) => {
    if (operators.length < 2 || owner === undefined || owner === name) return name
    return name === peerId ? owner : `${name} of ${owner}`
  })
  return [...new Set(names)]
}

/** Names the validators that are not connected, if the others have too little voting power for any epoch to become final. */
export function describeAbsent(state: MeshState, naming: Naming): string | undefined {
  const { validators } = state
  const powerOf = (of: MeshState['validators']): number => of.reduce((sum, { power }) => sum + power, 0)
  const absent = validators.filter(({ key }) => !naming.isConnected(key))
  const total = powerOf(validators)
  if ((total - powerOf(absent)) * 3 > total * 2) return undefined
  const ownerOf = (key: Uint8Array) =>
    state.operators.find(({ members }) => members.some((one) => text(one) === text(key)))
  const names = nameAbsent(
    absent.map(({ key }) => ({ ...naming.named(key), owner: ownerOf(key)?.name })),
    state,
  )
  return `${someOf(names)} ${names.length === 1 ? 'is' : 'are'} not connected`
}

export function missingQuorum(state: MeshState, naming: Naming): CodedError | undefined {
  const absent = describeAbsent(state, naming)
  if (absent === undefined) return undefined
  return new CodedError('E_MESH_NO_QUORUM', `no epoch becomes final: ${absent}`, {
    hint: suggest`start them, or find out with ${kairos('peers', '')} why they are not connected: more than two thirds of the voting power is needed; ${WAY_OUT}`,
  })
}
