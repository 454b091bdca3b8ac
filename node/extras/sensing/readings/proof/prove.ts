import { decodeExport } from '../../../../../consensus/light/file.ts'
import { elsewhere, kairos, suggest } from '../../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../../protocols/shared/errors.ts'
import { verifyBytes } from '../../../../../protocols/shared/signature.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import type { ParamsOf } from '../../../../base/http/route.ts'
import type { Span } from '../format/columns.ts'
import { rootCodec } from '../format/root.ts'
import { piecesOf, sizeOfPiece } from '../format/series-entry.ts'
import { PLAIN } from '../format/table.ts'
import { isSegment, provedBlockOf, type GetEntries } from '../format/tree.ts'
import { readTable } from '../segments.ts'
import type { SiteRecord } from '../types.ts'
import { expiredText, lastExpiredUs, partial, select, type Reader, type Selection } from '../past/select.ts'
import type { proveReadings } from '../read-routes.ts'
import { untilAttested } from './attested.ts'
import { contentsOf, siteContents, tooLarge, type Attestation, type SiteContents } from './contents.ts'
import {
  encodeFrame,
  encodeSegment,
  MAX_PROVED_BLOCKS,
  MAX_PROVED_READINGS,
  MAX_PROVED_SITES,
  type Frame,
} from './file.ts'
import { MAX_READINGS_PROOF_BYTES } from './on-demand.ts'
import type { Stamps } from './stamps.ts'

/** The most bytes that the file's format adds to a segment. */
const SEGMENT_HEAD_BYTES = 5

type Prover = Reader & { readonly node: NodeContext }
type Params = ParamsOf<typeof proveReadings>

/** What a proof must hold: the segments of the span, and the blocks of the index that lead to them. */
interface Wanted extends Span, Pick<Frame, 'where'> {
  readonly signal: string
  readonly sites: readonly SiteContents[]
  readonly blocks: ReadonlyMap<string, Uint8Array>
  /** The names of all series in these blocks. */
  readonly names: ReadonlySet<string>
}

/** @throws {CodedError} as `select`; E_READINGS_UNPROVEN if the chain does not attest the readings in time */
export async function prove(prover: Prover, stamps: Stamps, params: Params): Promise<AsyncIterable<Uint8Array>> {
  const { node } = prover
  const selection = await select(prover, { ...params, to: Math.min(params.to ?? Infinity, node.clock.now()) })
  if (selection.missing.length > 0 && params.partial !== true)
    throw partial(selection.missing, 'give --partial to prove what has been handed in')
  const span = { ...(await keptSpan(prover, selection, params.from !== undefined)), where: params.where }
  let wanted = await wantedOf(prover, await handedIn(prover, selection), span)
  const lastMs = Math.max(...entriesOf(wanted).map(({ lastUs }) => lastUs / 1000))
  let frame =
    params.height === undefined ? await stamps.first(params.name, lastMs, (one) => fitted(one, wanted)) : undefined
  if (frame === undefined) {
    const attested = await untilAttested(prover, wanted.sites, params.height)
    if (attested.problem !== undefined) throw unproven(attested.problem)
    // The sites may have handed in more meanwhile.
    wanted = await wantedOf(prover, attested.sites, span)
    frame = await fitted(attested, wanted)
    if (frame === undefined) throw unproven('a cell has attested a root that is not valid')
  }
  const segments = [...new Map(entriesOf(wanted).map((entry) => [entry.cid, entry])).values()]
  const erased = wanted.sites.flatMap(({ erasures }) => erasures.map((one) => one.fromUs))
  const firstUs = Math.min(...segments.map((entry) => entry.firstUs), ...erased)
  const fromUs = params.from === undefined ? Math.max(span.fromUs, firstUs) : span.fromUs
  // The days before the first chosen reading no longer belong to the span.
  if (fromUs > span.fromUs) frame = (await fitted(frame, { ...wanted, fromUs })) ?? frame
  const head = encodeFrame(frame, segments.length)
  const size = segments.reduce(
    (sum, { series, bytes, count }) => sum + (series === PLAIN ? bytes : sizeOfPiece(count)) + SEGMENT_HEAD_BYTES,
    head.length,
  )
  if (size > MAX_READINGS_PROOF_BYTES) throw tooLarge('128 MiB')
  if (frame.blocks.size > MAX_PROVED_BLOCKS) throw tooLarge(`${MAX_PROVED_BLOCKS} blocks of indexes`)
  return fileOf(prover, head, segments)
}

async function* fileOf({ store, signal }: Prover, head: Uint8Array, proved: ReturnType<typeof entriesOf>) {
  yield head
  for (const [cid, pieces] of Map.groupBy(proved, ({ segment }) => segment)) {
    const [bytes, names] = [
      await store.block(pieces[0]!.cell, cid, signal),
      new Set(pieces.map(({ series }) => series)),
    ]
    if (names.has(PLAIN)) yield encodeSegment(bytes)
    else
      for (const [, piece] of piecesOf(
        bytes,
        readTable(bytes, (series) => names.has(series)),
      ))
        yield encodeSegment(piece)
  }
}

/** Has the sites hand in what they have of the span, and returns their records. */
async function handedIn({ store, signal }: Prover, { sites }: Selection): Promise<Attestation[]> {
  const filled = sites.filter(({ open }) => open !== undefined && open.size > 0)
  await Promise.all(filled.map(({ root }) => store.handIn(root, signal)))
  const newest = filled.length === 0 ? [] : (await store.records(filled[0]!.root.signal, signal)).sites
  const records = sites.map((before): SiteRecord => {
    const record = newest.find((one) => one.root.site === before.peerId) ?? before
    if (record.cid !== before.cid || !filled.includes(before)) return record
    throw unproven(`the readings that ${before.name} has just handed in are not known here yet`)
  })
  const signedOf = async ({ cid, root }: SiteRecord) => rootCodec.decode(await store.block(root.cell, cid, signal))
  return Promise.all(records.map(async (one) => ({ root: await signedOf(one), amendments: one.amendments })))
}

/** Leaves out the sites that have neither readings nor erasures in the span. */
async function wantedOf(
  { store, signal }: Prover,
  records: readonly Attestation[],
  span: Omit<Wanted, 'signal' | 'sites' | 'blocks' | 'names'>,
): Promise<Wanted> {
  const wanted = {
    ...span,
    signal: records[0]!.root.signal,
    sites: [] as SiteContents[],
    blocks: new Map<string, Uint8Array>(),
    names: new Set<string>(),
  }
  for (const record of records) {
    const { cell } = record.root
    const get: GetEntries = async (cid, branch) => {
      const proved = branch?.proved
      const entries = await store.entries(cell, cid, signal)
      wanted.blocks.set(
        proved ?? cid,
        proved === undefined ? await store.block(cell, cid, signal) : provedBlockOf(entries),
      )
      for (const { series = [] } of entries.filter(isSegment)) for (const [name] of series) wanted.names.add(name)
      return entries
    }
    const site = await siteContents(record, span, get)
    if (site.segments.length + site.erasures.length > 0) wanted.sites.push(site)
    if (wanted.sites.length > MAX_PROVED_SITES) throw tooLarge(`${MAX_PROVED_SITES} sites`)
    if (wanted.sites.reduce((sum, site) => sum + site.segments.length, 0) > MAX_PROVED_BLOCKS)
      throw tooLarge(`${MAX_PROVED_BLOCKS} segments`)
  }
  const count = entriesOf(wanted).reduce((sum, entry) => sum + entry.count, 0)
  if (count > MAX_PROVED_READINGS) throw tooLarge('100 million readings')
  if (wanted.sites.length > 0) return wanted
  throw new CodedError('E_READINGS_NONE', `there are no readings of ${wanted.signal} in this span`, {
    hint: 'check --from and --to',
  })
}

function entriesOf({ sites }: Wanted) {
  return sites.flatMap(({ root: { cell }, segments }) => segments.map((entry) => ({ ...entry, cell })))
}

/** A proof lacks no segment, so it cannot reach back to readings that have expired. */
async function keptSpan(prover: Prover, selection: Selection, isGiven: boolean): Promise<Span> {
  const { sites, span } = selection
  let { fromUs } = span
  for (const site of sites) {
    const lastUs = await lastExpiredUs(prover, site, selection)
    if (lastUs === undefined) continue
    if (isGiven || lastUs + 1 >= span.toUs)
      throw partial([expiredText(site.name, lastUs)], 'choose a span without them')
    fromUs = Math.max(fromUs, lastUs + 1)
  }
  return { ...span, fromUs }
}

/** @returns the frame of a proof, if what was attested lists all of the wanted segments and no others */
async function fitted(attested: Pick<Frame, 'epoch' | 'sites' | 'blocks'>, wanted: Wanted): Promise<Frame | undefined> {
  const { signal, fromUs, toUs, where } = wanted
  const sites = wanted.sites.flatMap(({ root }) => attested.sites.find(({ site }) => site === root.site) ?? [])
  if (sites.length < wanted.sites.length) return undefined
  const frame = {
    signal,
    where,
    names: [...wanted.names],
    fromUs,
    toUs,
    epoch: attested.epoch,
    sites,
    blocks: new Map([...attested.blocks, ...wanted.blocks]),
  }
  const found = await contentsOf(frame, decodeExport(frame.epoch), verifyBytes).catch((error: unknown) => {
    // A block of the index has been replaced since.
    if (codeOf(error) !== 'E_READINGS_PROOF') throw error
  })
  const cidsOf = ({ segments, erasures }: SiteContents): string =>
    [
      ...segments.map(({ cid }) => cid).toSorted(),
      ...erasures.map(({ atMs, readings, isPending }) => `${atMs} ${readings} ${isPending}`),
    ].join()
  const isSame = found?.sites.every((site, at) => cidsOf(site) === cidsOf(wanted.sites[at]!))
  if (isSame !== true) return undefined
  // A proof that has neither series nor amendments is of version 1.
  const needsWhere = found!.sites.some(({ root, amendments }) => root.v > 1 || amendments !== undefined)
  return { ...frame, where: needsWhere ? (where ?? {}) : undefined, names: [...found!.names], blocks: found!.used }
}

function unproven(why: string): CodedError {
  return new CodedError('E_READINGS_UNPROVEN', `the readings cannot be proved now: ${why}`, {
    hint: suggest`try again in a moment, or choose a site with --site. ${kairos('status')} tells whether the chain advances. A restored cell proves nothing until ${elsewhere('recover', [], { on: 'cells' })} on its node has had the other operators accept it`,
  })
}
