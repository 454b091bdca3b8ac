// The file that `kairos signal prove` writes (consensus/light/spec.md, "The proof of readings").
import { encode, type Data } from '../../../../../consensus/light/cbor.ts'
import {
  bytesOf,
  decodeWithin,
  fieldsOf,
  listOf,
  textOf,
  tupleOf,
  wholeOf,
} from '../../../../../consensus/light/read.ts'
import { MAX_PATH } from '../../../../../consensus/light/state-entry.ts'
import type { Tags } from '../../../../../protocols/readings/series.ts'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../../../protocols/shared/errors.ts'
import type { Span } from '../format/columns.ts'
import { cidOfBlock } from '../format/tree.ts'
import { MAX_READINGS_PROOF_BYTES } from './on-demand.ts'

export const MAX_PROVED_SITES = 1024
/** The limit of the segments, and that of the other blocks. */
export const MAX_PROVED_BLOCKS = 32_768
export const MAX_PROVED_READINGS = 100_000_000
const FILE = {
  maxBytes: MAX_READINGS_PROOF_BYTES,
  maxItems: 3 * MAX_PROVED_BLOCKS + MAX_PROVED_SITES * (MAX_PATH + 4) + 96,
}
const FIELDS = ['v', 'signal', 'fromUs', 'toUs', 'epoch', 'sites', 'blocks', 'segments'] as const

export interface ProvedSite {
  readonly cell: string
  /** The site's peer id. */
  readonly site: string
  /** The CIDs of the blocks that lead from the root of the cell's state to the site's record. */
  readonly path: readonly string[]
}

/** A proof without its segments. */
export interface Frame extends Span {
  readonly signal: string
  /** Present in version 2, which has series or amendments. */
  readonly where?: Tags | undefined
  /** The names of the chosen series. The blocks have only their veils. */
  readonly names?: readonly string[] | undefined
  /** An exported epoch, with the state of the mesh before it. */
  readonly epoch: Uint8Array
  readonly sites: readonly ProvedSite[]
  /** The blocks of the cells' states, the signed roots and the blocks of the indexes, by CID. */
  readonly blocks: ReadonlyMap<string, Uint8Array>
}

/** The unverified contents of a proof. */
export interface ReadingsProof extends Frame {
  readonly segments: ReadonlyMap<string, Uint8Array>
}

/** Returns the beginning of a proof. Each of its segments follows as `encodeSegment` writes it. */
export function encodeFrame(
  { signal, where, names = [], fromUs, toUs, epoch, sites, blocks }: Frame,
  segmentCount: number,
): Uint8Array {
  const fields = {
    v: where === undefined ? 1 : 2,
    ...(where && { where: Object.entries(where), names: [...names] }),
    signal,
    fromUs,
    toUs,
    epoch,
    sites: sites.map(({ cell, site, path }) => [cell, site, path]),
    blocks: [...blocks.values()],
    // The longest key comes last, and each of these placeholders takes one byte.
    segments: Array.from({ length: segmentCount }, () => null),
  }
  const bytes = encode(new Map<string, Data>(Object.entries(fields)))
  return bytes.subarray(0, bytes.length - segmentCount)
}

export const encodeSegment: (bytes: Uint8Array) => Uint8Array = encode

/** @throws {CodedError} E_LIGHT_FILE */
export function decodeProof(bytes: Uint8Array): ReadingsProof {
  try {
    if (bytes.length > FILE.maxBytes) throw new RangeError('it is larger than 128 MiB')
    const whole = decodeWithin('it', bytes, FILE)
    const hasWhere = whole instanceof Map && whole.get('v') === 2
    const file = fieldsOf('it', whole, ...FIELDS, ...(hasWhere ? (['where', 'names'] as const) : []))
    if (file.v !== 1 && !hasWhere) throw new RangeError('it is of a later version than this program reads')
    const pairOf = (pair: Data) => tupleOf('a tag', pair, 2).map((text) => textOf('a tag', text)) as [string, string]
    const byCid = (kind: 'index' | 'segment', list: Data): Map<string, Uint8Array> => {
      const blocks = listOf('a list of blocks', list, MAX_PROVED_BLOCKS).map((block) => bytesOf('a block', block))
      return new Map(blocks.map((block) => [cidOfBlock(kind, block), block]))
    }
    return {
      signal: textOf('the signal', file.signal),
      ...(hasWhere && { where: Object.fromEntries(listOf('the tags', file.where, 16).map(pairOf)) }),
      names: hasWhere ? listOf('the names', file.names, MAX_PROVED_BLOCKS).map((name) => textOf('a name', name)) : [],
      fromUs: wholeOf('the beginning', file.fromUs),
      toUs: wholeOf('the end', file.toUs),
      epoch: bytesOf('the epoch', file.epoch),
      sites: listOf('the sites', file.sites, MAX_PROVED_SITES).map(siteOf),
      blocks: byCid('index', file.blocks),
      segments: byCid('segment', file.segments),
    }
  } catch (cause) {
    throw new CodedError('E_LIGHT_FILE', `the file is not a proof of readings: ${messageOf(cause)}`, {
      hint: `give a whole file that ${kairos('signal prove')} wrote`,
      cause,
    })
  }
}

function siteOf(value: Data): ProvedSite {
  const [cell, site, path] = tupleOf('a site', value, 3)
  const cids = listOf('a path', path!, MAX_PATH).map((cid) => textOf('a CID', cid))
  return { cell: textOf('a cell', cell!), site: textOf('a peer id', site!), path: cids }
}
