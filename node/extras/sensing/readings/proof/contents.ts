// Follows a proof from its epoch down to its segments. The prover and the verifier share this.
import { concatBytes, equalBytes } from '../../../../../consensus/light/bytes.ts'
import type { ExportBytes } from '../../../../../consensus/light/file.ts'
import { attestedByTimeOf } from '../../../../../consensus/light/name-proof.ts'
import { decodeWithin } from '../../../../../consensus/light/read.ts'
import { entryIn } from '../../../../../consensus/light/state-entry.ts'
import type { Verifier } from '../../../../../consensus/light/strict.ts'
import { cidText, keyOfPeerId } from '../../../../../consensus/light/text.ts'
import { cidOf } from '../../../../../consensus/chain/cid.ts'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { matcherOf } from '../../../../../protocols/readings/series.ts'
import { amendmentsCodec, concerns, type Amendments, type Erasure } from '../format/amendments.ts'
import { liesWithin, overlaps, spanOf, type Span } from '../format/columns.ts'
import { partsBySeries } from '../format/series-entry.ts'
import { PLAIN } from '../format/table.ts'
import { bodyOf, recordKey, ROOT_DOMAIN, rootCodec, type Root } from '../format/root.ts'
import { entriesIn, indexCodec, isSegment, type Entry, type GetEntries, type SegmentEntry } from '../format/tree.ts'
import { veilMatcherOf, veilOf } from '../format/veil.ts'
import { MAX_PROVED_BLOCKS, type Frame } from './file.ts'

const RECORD = { maxBytes: 65_536, maxItems: 4096 }

/** A segment of a plain signal, or the piece of one series of a segment. The prover alone knows the `count` of a piece. */
export interface Proved extends Omit<SegmentEntry, 'series' | 'sums'> {
  readonly series: string
  readonly segment: string
  /** The cell has written it in place of a segment that was partly erased, so the site has not signed it. */
  readonly isRewritten?: true
}

/** A signed root, and what its cell has agreed on beside it. */
export interface Attestation {
  readonly root: Root
  readonly amendments?: Amendments | undefined
}

export interface SiteContents extends Attestation {
  /** All that the record lists for the span and the tags. */
  readonly segments: readonly Proved[]
  /** The erasures that concern the span and the tags, or a signed segment of which nothing is left. */
  readonly erasures: readonly Erasure[]
}

type Choice = Span & Pick<Frame, 'where'>

export function stateKey(signal: string, site: string): string {
  return `feature/readings/${recordKey(signal, site)}`
}

/** @returns the CIDs of the signed root and of the amendments, if the state has them @throws {CodedError} E_LIGHT_PATH */
export function recordIn(state: Uint8Array, key: string, path: readonly Uint8Array[]) {
  const value = entryIn(state, key, path)
  const record = value && decodeWithin('a record', value, RECORD)
  const [root, amendments] = ['root', 'amendments'].map((name) => {
    const cid: unknown = record instanceof Map ? record.get(name) : undefined
    return typeof cid === 'string' ? cid : undefined
  })
  return { root, amendments }
}

async function segmentsIn(entries: readonly Entry[], choice: Choice, get: GetEntries): Promise<Proved[]> {
  const [segments, seen, isWanted] = [[] as Proved[], new Set<string>(), matcherOf(choice.where)]
  const getOnce: GetEntries = (cid, branch) => {
    if (seen.has(branch?.proved ?? cid)) throw refusal('an index names one block twice')
    seen.add(branch?.proved ?? cid)
    return get(cid, branch)
  }
  for await (const entry of entriesIn(entries, choice, getOnce)) {
    if (!isSegment(entry)) continue
    const [{ series: all = [[PLAIN, entry.cid] as const], sums: _, ...rest }, parts] = [
      entry,
      partsBySeries(entry, isWanted),
    ]
    for (const [series, cid] of all.filter(([name]) => parts.has(name))) {
      const count = series === PLAIN ? entry.count : parts.get(series)!.reduce((sum, part) => sum + part.count, 0)
      segments.push({ ...rest, cid, count, series, segment: entry.cid })
    }
    if (segments.length > MAX_PROVED_BLOCKS) throw tooLarge(`${MAX_PROVED_BLOCKS} segments`)
  }
  return segments
}

/** Lists what a proof holds of one site. The amended index may differ from the signed one only where something was erased. */
export async function siteContents(
  { root, amendments }: Attestation,
  choice: Choice,
  get: GetEntries,
): Promise<SiteContents> {
  const signed = await segmentsIn(root.entries, choice, get)
  if (amendments === undefined || amendments.erasures.length === 0)
    return { root, amendments, segments: signed, erasures: [] }
  const listed = await segmentsIn(amendments.entries, choice, get)
  const [signedCids, listedCids] = [signed, listed].map((list) => new Set(list.map(({ cid }) => cid)))
  const gone = signed.filter(({ cid }) => !listedCids!.has(cid))
  if (!gone.every((entry) => amendments.erasures.some((erasure) => overlaps(entry, erasure))))
    throw refusal('a cell has left out a segment without erasing it')
  const segments = listed.map((entry): Proved => {
    if (signedCids!.has(entry.cid)) return entry
    if (gone.some((one) => isRestOf(entry, one))) return { ...entry, isRewritten: true }
    throw refusal('a cell has added a segment that its site has not signed')
  })
  // Otherwise a cell could hide the loss of a segment behind an erasure of another span or series.
  const [own, rests] = [
    amendments.erasures.filter((one) => concerns(one, choice)),
    segments.filter((one) => one.isRewritten),
  ]
  const lost = gone.filter(
    (one) => !own.some((erasure) => overlaps(one, erasure)) && !rests.some((rest) => isRestOf(rest, one)),
  )
  const isShown = (erasure: Erasure): boolean => own.includes(erasure) || lost.some((one) => overlaps(one, erasure))
  return { root, amendments, segments, erasures: amendments.erasures.filter(isShown) }
}

function isRestOf(entry: Proved, signed: Proved): boolean {
  return signed.series === entry.series && liesWithin(entry, spanOf(signed))
}

/** Returns a function that names the chosen series of a segment, and leaves the others out. It adds to `used`. */
function unveiler(frame: Frame, used: Set<string>): (entry: Entry) => Entry {
  const [names, mayBeChosen] = [new Map(frame.names?.map((name) => [veilOf(name), name])), veilMatcherOf(frame.where)]
  function named([veil, piece]: [string, string]): [string, string] {
    const name = names.get(veil)
    if (name === undefined) throw refusal('the name of a series is missing or changed')
    used.add(name)
    return [name, piece]
  }
  return (entry) =>
    isSegment(entry) && entry.series !== undefined && overlaps(entry, frame)
      ? { ...entry, series: entry.series.filter(([veil]) => mayBeChosen(veil)).map(named) }
      : entry
}

/**
 * @param epoch - the frame's epoch, which the caller has verified
 * @returns what the cells attested for each site, and the blocks and names that this took
 * @throws {CodedError} E_READINGS_PROOF, E_LIGHT_PATH, E_LIGHT_NO_NAME
 */
export async function contentsOf(frame: Frame, epoch: ExportBytes, verify: Verifier) {
  const used = new Map<string, Uint8Array>()
  function block(cid: string): Uint8Array {
    const bytes = frame.blocks.get(cid)
    if (bytes === undefined) throw refusal('a block of a state or of an index is missing or changed')
    used.set(cid, bytes)
    return bytes
  }
  const [mesh, states] = [cidText(cidOf(epoch.genesis)), new Map<string, Uint8Array>()]
  const [sites, names] = [[] as SiteContents[], new Set<string>()]
  const unveiled = unveiler(frame, names)
  for (const { cell, site, path } of frame.sites) {
    if (!states.has(cell)) states.set(cell, attestedByTimeOf(epoch, cell).root)
    const { root: cid, amendments: amended } = recordIn(
      states.get(cell)!,
      stateKey(frame.signal, site),
      path.map(block),
    )
    if (cid === undefined) throw refusal('a cell had no readings of this signal from a site that the proof names')
    const root = rootCodec.decode(block(cid))
    const isOfSite = root.mesh === mesh && root.cell === cell && root.site === site && root.signal === frame.signal
    if (!isOfSite || !isSigned(root, verify)) throw refusal('a root is not signed by its site')
    if (sites.some((other) => other.root.site === site)) throw refusal('it names one site twice')
    const amendments = amended === undefined ? undefined : amendmentsCodec.decode(block(amended))
    const get: GetEntries = async (one, branch) => {
      const { entries } = indexCodec.decode(block(branch?.proved ?? one))
      return branch?.proved === undefined ? entries : entries.map(unveiled)
    }
    sites.push(await siteContents({ root, amendments }, frame, get))
  }
  return { sites, used, names }
}

function isSigned(root: Root, verify: Verifier): boolean {
  const key = keyOfPeerId(root.site)
  const message = concatBytes(new TextEncoder().encode(`${ROOT_DOMAIN}\0`), bodyOf(root))
  return key !== undefined && equalBytes(key, root.key) && verify(key, message, root.signature)
}

export function refusal(why: string): CodedError {
  return new CodedError('E_READINGS_PROOF', `the file does not prove its readings: ${why}`, {
    hint: `do not rely on it; ask for the file as ${kairos('signal prove')} wrote it`,
  })
}

export function tooLarge(limit: string): CodedError {
  return new CodedError('E_READINGS_SPAN', `a proof holds at most ${limit}, and this span has more`, {
    hint: 'prove it in parts, with --from and --to, or with --site',
  })
}
