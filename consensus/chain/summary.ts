import type { Codec } from '../../protocols/shared/codec.ts'
import { compareBytes, equalBytes } from '../light/bytes.ts'
import { foldHashes, leafHash } from '../tlog/hashes.ts'
import type { MemberSignature } from './attestation-codec.ts'
import {
  ascending,
  bytes,
  cellName,
  cidBytes,
  defineCanonical,
  flag,
  key,
  listOf,
  record,
  refuse,
  signature,
  tuple,
  whole,
  type Read,
} from './fields.ts'
import { MAX_CELL_MEMBERS, MAX_CELL_SITES, MAX_RHYTHMS, MAX_SUMMARISED_SITES, MAX_SUMMARY_BYTES } from './limits.ts'
import type { OpenedReport } from './reports.ts'
import { DOMAIN, type Verify } from './signed-bytes.ts'
import type { ComplexQ30, Reporter } from './types.ts'

/** A summary of at most this many reports names their authors. */
const MAX_NAMED_SITES = 32
/** The bytes of one T: two big-endian 32-bit integers. */
const T_BYTES = 8
const ONE = 2 ** 30

/** A site's report whose signature and numbers are valid. */
export interface SiteReport {
  readonly bytes: Uint8Array
  readonly author: Uint8Array
  readonly epoch: number
  /** When the site made the report, in Unix milliseconds. */
  readonly time: number
  /** T_sync of a full node, or the Emissary's T of a light node. */
  readonly t: ComplexQ30
  readonly omega: number
  readonly nEffMilli: number
  readonly periodMs: number
  readonly isCollapsed: boolean
  readonly isLight: boolean
}

export type SiteName = Pick<SiteReport, 'author' | 'nEffMilli' | 'isCollapsed' | 'isLight'>

/** What a cell's sites reported for one epoch (protocols/summary/spec.md). Reports are ordered by ω, then by author. */
export interface Summary {
  readonly mesh: Uint8Array
  readonly cell: string
  readonly epoch: number
  /** The number of the cell's sites, including the silent ones. They share the operator's weight. */
  readonly sites: number
  /** The Merkle root of the sites' keys. */
  readonly roster: Uint8Array
  /** The Merkle root of the reports. */
  readonly root: Uint8Array
  readonly rhythms: readonly (readonly [omega: number, packed: Uint8Array])[]
  /** The N_eff at the lowest third of the reports, in thousandths. */
  readonly nEffMilli: number
  /** The shortest period of the reports. The summary is repeated this often while its epoch lasts. */
  readonly periodMs: number
  /** One entry for each report, or none if there are more than 32 reports. */
  readonly names: readonly SiteName[]
}

/** A summary whose signatures are valid. `isCertified` says whether they are the right ones. */
export interface SignedSummary extends Summary {
  /** The number of its reports. */
  readonly size: number
  readonly signers: readonly Uint8Array[]
}

/** The sites of a cell. */
export interface Roster {
  /** The keys, in hex. */
  readonly keys: ReadonlySet<string>
  readonly root: Uint8Array
}

const omega: Read<number> = (value) =>
  typeof value === 'number' && value >= 0 && value < Infinity ? value : refuse('not an angular frequency')

/** The kernels throw on a T outside the unit disc, so a summary that has one must never be named. */
const packedT: Read<Uint8Array> = (value) => {
  const packed = bytes(T_BYTES, MAX_CELL_SITES * T_BYTES)(value)
  if (packed.length % T_BYTES !== 0) refuse('not a whole number of values')
  const isInDisc = ([re, im]: ComplexQ30): boolean =>
    Math.abs(re) <= ONE && Math.abs(im) <= ONE && re * re + im * im <= (ONE + 1) ** 2
  return unpack(packed).every(isInDisc) ? packed : refuse('a T lies outside the unit disc')
}

const nameFields = tuple<readonly [Uint8Array, number, boolean, boolean]>(key, whole(), flag, flag)

const fields = record<Summary>({
  mesh: cidBytes,
  cell: cellName,
  epoch: whole(1),
  sites: whole(1, MAX_CELL_SITES),
  roster: bytes(32),
  root: bytes(32),
  rhythms: ascending(listOf(tuple<Summary['rhythms'][number]>(omega, packedT), MAX_RHYTHMS), (a, b) => a[0] - b[0]),
  nEffMilli: whole(),
  periodMs: whole(1, 60_000),
  names: listOf((value) => {
    const [author, nEffMilli, isCollapsed, isLight] = nameFields(value)
    return { author, nEffMilli, isCollapsed, isLight }
  }, MAX_NAMED_SITES),
})

/** The bytes that the members of a cell sign. */
export const summaryCodec: Codec<Summary> = defineCanonical(
  'cell summary',
  MAX_SUMMARY_BYTES,
  (value) => {
    const summary = fields(value)
    const size = sizeOf(summary)
    if (size === 0 || size > summary.sites) refuse('no report, or more reports than sites')
    return summary.names.length === (size > MAX_NAMED_SITES ? 0 : size) ? summary : refuse('not one name per report')
  },
  (summary) => ({
    ...summary,
    names: summary.names.map((name) => [name.author, name.nEffMilli, name.isCollapsed, name.isLight]),
  }),
)

type Envelope = readonly [body: Uint8Array, signatures: readonly MemberSignature[]]

const envelopeCodec: Codec<Envelope> = defineCanonical(
  'signed cell summary',
  MAX_SUMMARY_BYTES,
  tuple<Envelope>(
    bytes(1, MAX_SUMMARY_BYTES),
    ascending(listOf(tuple<MemberSignature>(key, signature), MAX_CELL_MEMBERS), (a, b) => compareBytes(a[0], b[0])),
  ),
)

/** The envelope of a summary is a list of two, and that of a report is a map. */
export function isSummary(envelope: Uint8Array): boolean {
  return envelope[0] === 0x82
}

export function sealSummary(body: Uint8Array, signatures: readonly MemberSignature[]): Uint8Array {
  return envelopeCodec.encode([body, signatures.toSorted((a, b) => compareBytes(a[0], b[0]))])
}

/** @returns undefined for bytes that are no summary of this mesh, or if one of its signatures is invalid */
export function openSummary(mesh: Uint8Array, envelope: Uint8Array, verify: Verify): SignedSummary | undefined {
  try {
    const [body, signatures] = envelopeCodec.decode(envelope)
    const summary = summaryCodec.decode(body)
    const size = sizeOf(summary)
    if (!equalBytes(summary.mesh, mesh)) return undefined
    if (!signatures.every(([member, signed]) => verify(member, DOMAIN.summary, body, signed))) return undefined
    return { ...summary, size, signers: signatures.map(([member]) => member) }
  } catch {
    return undefined
  }
}

/** Reads the summaries of a final block. Their signatures are not checked again. */
export function summariesIn(mesh: Uint8Array, envelopes: readonly Uint8Array[]): SignedSummary[] {
  return envelopes.filter(isSummary).flatMap((envelope) => openSummary(mesh, envelope, () => true) ?? [])
}

/** A summary takes the place of a report in a block. Its cell's name stands for the author, which orders the list. */
export function asReport(summary: SignedSummary): OpenedReport {
  return { author: new TextEncoder().encode(summary.cell), epoch: summary.epoch, t: [0, 0], summary }
}

/** The most reports in one summary. The summaries of all cells must fit into a block together. */
export function maxReports(reporters: readonly Reporter[]): number {
  const cells = new Set(reporters.map(({ cell }) => cell)).size
  return Math.min(MAX_CELL_SITES, Math.floor(MAX_SUMMARISED_SITES / Math.max(1, cells)))
}

/** @param reporters - the members of all cells in the summary's epoch */
export function isCertified({ cell, size, signers }: SignedSummary, reporters: readonly Reporter[]): boolean {
  const members = reporters.filter((reporter) => reporter.cell === cell)
  const isMember = (signer: Uint8Array): boolean => members.some(({ key }) => equalBytes(key, signer))
  return signers.length * 2 > members.length && signers.every(isMember) && size <= maxReports(reporters)
}

export function compareSiteReports(a: SiteReport, b: SiteReport): number {
  return a.omega - b.omega || compareBytes(a.author, b.author)
}

/** @param entries - at least one */
export function merkleRoot(entries: readonly Uint8Array[]): Uint8Array {
  return foldHashes(entries.map(leafHash))
}

/** @param reports - one or more reports of one epoch, in the order of `compareSiteReports` */
export function summarise(
  { mesh, cell, roster }: { mesh: Uint8Array; cell: string; roster: Roster },
  reports: readonly SiteReport[],
): Summary {
  const windows = reports.map(({ nEffMilli }) => nEffMilli).sort((a, b) => a - b)
  return {
    mesh,
    cell,
    epoch: reports[0]!.epoch,
    sites: roster.keys.size,
    roster: roster.root,
    root: merkleRoot(reports.map(({ bytes }) => bytes)),
    rhythms: [...Map.groupBy(reports, ({ omega }) => omega)].map(([omega, group]) => [omega, pack(group)]),
    nEffMilli: windows[Math.ceil(windows.length / 3) - 1]!,
    periodMs: Math.min(...reports.map(({ periodMs }) => periodMs)),
    names: reports.length > MAX_NAMED_SITES ? [] : reports,
  }
}

/** One report of a summary. */
export interface SummarisedSite {
  readonly t: ComplexQ30
  readonly omega: number
  readonly name: SiteName | undefined
}

/** @returns the summary's reports, in the order of the leaves of its Merkle tree */
export function sitesIn({ rhythms, names }: Summary): SummarisedSite[] {
  let at = 0
  return rhythms.flatMap(([omega, packed]) => unpack(packed).map((t) => ({ t, omega, name: names[at++] })))
}

function sizeOf({ rhythms }: Summary): number {
  return rhythms.reduce((sum, [, packed]) => sum + packed.length / T_BYTES, 0)
}

function pack(reports: readonly SiteReport[]): Uint8Array {
  const view = new DataView(new ArrayBuffer(reports.length * T_BYTES))
  reports.forEach(({ t: [re, im] }, at) => {
    view.setInt32(at * T_BYTES, re)
    view.setInt32(at * T_BYTES + 4, im)
  })
  return new Uint8Array(view.buffer)
}

function unpack(packed: Uint8Array): ComplexQ30[] {
  const view = new DataView(packed.buffer, packed.byteOffset, packed.byteLength)
  const values: ComplexQ30[] = []
  for (let at = 0; at < packed.length; at += T_BYTES) values.push([view.getInt32(at), view.getInt32(at + 4)])
  return values
}
