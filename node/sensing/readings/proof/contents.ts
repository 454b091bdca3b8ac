// Follows a proof from its epoch down to its segments. The prover and the verifier share this.
import { concatBytes, equalBytes } from '../../../../consensus/light/bytes.ts'
import type { ExportBytes } from '../../../../consensus/light/file.ts'
import { attestedByTimeOf } from '../../../../consensus/light/name-proof.ts'
import { decodeWithin } from '../../../../consensus/light/read.ts'
import { entryIn } from '../../../../consensus/light/state-entry.ts'
import type { Verifier } from '../../../../consensus/light/strict.ts'
import { cidText, keyOfPeerId } from '../../../../consensus/light/text.ts'
import { cidOf } from '../../../../consensus/chain/cid.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Span } from '../format/columns.ts'
import { bodyOf, recordKey, ROOT_DOMAIN, rootCodec, type Root } from '../format/root.ts'
import { entriesIn, indexCodec, isSegment, type SegmentEntry } from '../format/tree.ts'
import { MAX_PROVED_BLOCKS, type Frame } from './file.ts'

const RECORD = { maxBytes: 65_536, maxItems: 4096 }

export interface SiteContents {
  readonly root: Root
  /** All segments that the root lists for the span. */
  readonly segments: readonly SegmentEntry[]
}

export function stateKey(signal: string, site: string): string {
  return `feature/readings/${recordKey(signal, site)}`
}

/** @returns the CID of the signed root; undefined if the state has no such record @throws {CodedError} E_LIGHT_PATH */
export function rootCidIn(state: Uint8Array, key: string, path: readonly Uint8Array[]): string | undefined {
  const value = entryIn(state, key, path)
  const record = value && decodeWithin('a record', value, RECORD)
  const cid: unknown = record instanceof Map ? record.get('root') : undefined
  return typeof cid === 'string' ? cid : undefined
}

export async function segmentsIn(
  { entries }: Root,
  span: Span,
  block: (cid: string) => Uint8Array | Promise<Uint8Array>,
): Promise<SegmentEntry[]> {
  const [segments, seen] = [[] as SegmentEntry[], new Set<string>()]
  async function get(cid: string) {
    if (seen.has(cid)) throw refusal('an index names one block twice')
    seen.add(cid)
    return indexCodec.decode(await block(cid)).entries
  }
  for await (const entry of entriesIn(entries, span, get))
    if (isSegment(entry) && segments.push(entry) > MAX_PROVED_BLOCKS) throw tooLarge(`${MAX_PROVED_BLOCKS} segments`)
  return segments
}

/**
 * @param epoch - the frame's epoch, which the caller has verified
 * @returns what the cells attested for each site, and the blocks that this took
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
  const sites: SiteContents[] = []
  for (const { cell, site, path } of frame.sites) {
    if (!states.has(cell)) states.set(cell, attestedByTimeOf(epoch, cell).root)
    const cid = rootCidIn(states.get(cell)!, stateKey(frame.signal, site), path.map(block))
    if (cid === undefined) throw refusal('a cell had no readings of this signal from a site that the proof names')
    const root = rootCodec.decode(block(cid))
    const isOfSite = root.mesh === mesh && root.cell === cell && root.site === site && root.signal === frame.signal
    if (!isOfSite || !isSigned(root, verify)) throw refusal('a root is not signed by its site')
    if (sites.some((other) => other.root.site === site)) throw refusal('it names one site twice')
    sites.push({ root, segments: await segmentsIn(root, frame, block) })
  }
  return { sites, used }
}

function isSigned(root: Root, verify: Verifier): boolean {
  const key = keyOfPeerId(root.site)
  const message = concatBytes(new TextEncoder().encode(`${ROOT_DOMAIN}\0`), bodyOf(root))
  return key !== undefined && equalBytes(key, root.key) && verify(key, message, root.signature)
}

export function refusal(why: string): CodedError {
  return new CodedError('E_READINGS_PROOF', `the file does not prove its readings: ${why}`, {
    hint: 'do not rely on it; ask for the file as `kairos signal prove` wrote it',
  })
}

export function tooLarge(limit: string): CodedError {
  return new CodedError('E_READINGS_SPAN', `a proof holds at most ${limit}, and this span has more`, {
    hint: 'prove it in parts, with --from and --to, or with --site',
  })
}
