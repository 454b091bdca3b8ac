import { HASH_BYTES } from './hashes.ts'

/** Hashes of a full tile, and entries of a full bundle (C2SP tlog-tiles). */
export const TILE_WIDTH = 256
/** The size of the length prefix of each entry in a bundle. */
const LENGTH_BYTES = 2

/** What a path under the log's prefix names; entries have no level. */
export interface TilePath {
  readonly level: number | 'entries'
  readonly index: number
  /** 256 for a full one */
  readonly width: number
}

/** @returns `0/x001/x234/067`, with `.p/WIDTH` where it is not full */
export function tilePath({ level, index, width }: TilePath): string {
  const digits = String(index).padStart(Math.ceil(String(index).length / 3) * 3, '0')
  const groups = digits.match(/.{3}/g) ?? []
  const path = groups.map((group, at) => (at < groups.length - 1 ? `x${group}` : group)).join('/')
  return `${level}/${path}${width === TILE_WIDTH ? '' : `.p/${width}`}`
}

const PATH = /^(entries|[0-9]|[1-5][0-9]|6[0-3])\/((?:x\d{3}\/){0,4}\d{3})(?:\.p\/([1-9]\d{0,2}))?$/

/** @returns undefined unless the text is a tile path in its canonical spelling */
export function parseTilePath(path: string): TilePath | undefined {
  const [, level = '', groups = '', width] = PATH.exec(path) ?? []
  if (groups === '') return undefined
  const parsed: TilePath = {
    level: level === 'entries' ? level : Number(level),
    index: Number(groups.replaceAll(/[x/]/g, '')),
    width: width === undefined ? TILE_WIDTH : Number(width),
  }
  return parsed.width <= TILE_WIDTH && tilePath(parsed) === path ? parsed : undefined
}

/** @returns the hashes of a tile, or undefined when the bytes are not whole hashes */
export function hashesOf(tile: Uint8Array): Uint8Array[] | undefined {
  if (tile.byteLength % HASH_BYTES !== 0 || tile.byteLength > TILE_WIDTH * HASH_BYTES) return undefined
  return Array.from({ length: tile.byteLength / HASH_BYTES }, (_, at) =>
    tile.subarray(at * HASH_BYTES, (at + 1) * HASH_BYTES),
  )
}

export function bundleOf(entries: readonly Uint8Array[]): Uint8Array {
  const bundle = Buffer.alloc(entries.reduce((sum, { byteLength }) => sum + LENGTH_BYTES + byteLength, 0))
  let at = 0
  for (const entry of entries) {
    at = bundle.writeUInt16BE(entry.byteLength, at)
    bundle.set(entry, at)
    at += entry.byteLength
  }
  return bundle
}

/** @returns undefined if the bytes are not a bundle, or hold more than 256 entries */
export function entriesOf(bundle: Uint8Array): Uint8Array[] | undefined {
  const entries: Uint8Array[] = []
  for (let at = 0; at < bundle.byteLength;) {
    const end = at + LENGTH_BYTES + ((bundle[at]! << 8) | (bundle[at + 1] ?? 0))
    if (end > bundle.byteLength || entries.length === TILE_WIDTH) return undefined
    entries.push(bundle.subarray(at + LENGTH_BYTES, end))
    at = end
  }
  return entries
}
