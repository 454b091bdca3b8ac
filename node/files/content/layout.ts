import { CodedError } from '../../../protocols/shared/errors.ts'

/** The choices that decide the CID of added content (IPIP-499). */
export interface Layout {
  cidVersion: 0 | 1
  hasRawLeaves: boolean
  leafBytes: number
  /** The most links in one block of a file. */
  maxLinks: number
  /** What is measured to decide whether a directory is sharded: its whole block, or only its names and CIDs. */
  shardsBy: 'block' | 'links'
  /** The attributes that are stored with each entry that has them. */
  keeps?: { mode: boolean; mtime: boolean }
}

/** The profile unixfs-v1-2025. */
export const USUAL_LAYOUT: Layout = {
  cidVersion: 1,
  hasRawLeaves: true,
  leafBytes: 1_048_576,
  maxLinks: 1024,
  shardsBy: 'block',
}

/** The options of `ipfs add`. */
export interface LayoutOptions {
  cidVersion?: number | undefined
  rawLeaves?: boolean | undefined
  chunker?: string | undefined
  preserveMode?: boolean | undefined
  preserveMtime?: boolean | undefined
}

/**
 * Returns the layout that `ipfs add` uses with these options, or undefined if none is given.
 *
 * @throws {CodedError} E_PARAMETER
 */
export function kuboLayout(options: LayoutOptions): Layout | undefined {
  const { cidVersion, rawLeaves, chunker, preserveMode: mode = false, preserveMtime: mtime = false } = options
  const keeps = mode || mtime ? { mode, mtime } : undefined
  if ((cidVersion ?? rawLeaves ?? chunker ?? keeps) === undefined) return undefined
  if (keeps && rawLeaves)
    throw new CodedError('E_PARAMETER', 'a raw block cannot hold a mode or a time', { hint: 'leave out raw leaves' })
  const leafBytes = chunker === undefined ? 262_144 : Number(/^size-(\d+)$/.exec(chunker)?.[1])
  if (!(leafBytes >= 1 && leafBytes <= USUAL_LAYOUT.leafBytes))
    throw new CodedError('E_PARAMETER', 'the chunker must be size-BYTES, with 1 to 1048576 bytes', {
      hint: 'for rabin or buzhash, add the content with Kubo and import the archive from `ipfs dag export`',
    })
  const isV1 = cidVersion === 1
  const hasRawLeaves = rawLeaves ?? (isV1 && keeps === undefined)
  return {
    cidVersion: isV1 ? 1 : 0,
    hasRawLeaves,
    leafBytes,
    maxLinks: 174,
    shardsBy: 'links',
    ...(keeps && { keeps }),
  }
}
