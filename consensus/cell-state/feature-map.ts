import type { z } from 'zod'
import { defineCodec, type Codec } from '../../protocols/shared/codec.ts'
import type { Draft } from './draft.ts'
import { MAX_FEATURE_BYTES, MAX_FEATURE_KEYS, MAX_VALUE_BYTES } from './limits.ts'
import { featureUseRecord, KEY, readRecord, type Result } from './records.ts'
import { entries, get, type Tree } from './tree.ts'

const NAME = /^[a-z][a-z0-9-]{0,31}$/
const FULL: Result = { ok: false, code: 'E_FEATURE_FULL' }
const FEATURE_KEY = /^[\x21-\x7e]{1,256}$/

/**
 * A feature's own part of a cell's agreed state. The state root covers the map, and snapshots include it. An empty map
 * does not change the root.
 */
export interface FeatureMap<Value> {
  /** Returns the key under which the state stores this entry. */
  keyOf(key: string): string
  get(tree: Tree, key: string): Value | undefined
  /**
   * Lists the entries in the order of their keys.
   *
   * @param after - the last key of the previous page
   * @param start - a prefix that the keys must have
   */
  entries(tree: Tree, after?: string, start?: string): Generator<readonly [key: string, value: Value]>
  /** Lists the keys without decoding the values. */
  keys(tree: Tree, start?: string): Generator<string>
  /** Returns the current size of the map. */
  use(tree: Tree): { readonly keys: number; readonly bytes: number }
  /**
   * Call this only within a command's `apply`.
   *
   * @param key - 1–256 printable ASCII characters without space
   * @returns E_COMMAND_MALFORMED for an invalid key or value. E_FEATURE_FULL if the map would exceed its limits, if the
   *   command adds more keys than its `grows` allows, or if a node of the tree would become too large. A refused
   *   write changes nothing, and in the last case the whole command is undone.
   */
  set(draft: Draft, key: string, value: Value): Result
  /**
   * Call this only within a command's `apply`.
   *
   * @returns E_FEATURE_FULL if the key separates two nodes of the tree that are too large to merge. The keys next to it
   *   must be deleted first.
   */
  delete(draft: Draft, key: string): Result
}

export interface FeatureMapOptions {
  /** At most 131 072. */
  readonly maxKeys: number
  /** The total size of the keys and the encoded values, at most 32 MiB. */
  readonly maxBytes: number
  /** Set this if a change of the map can take access away. See {@link decidesAccess}. */
  readonly restrictsAccess?: boolean
}

const accessPrefixes = new Set([KEY.revocation('')])

/**
 * Tells whether a record of the state can take access away. The log stores its commit index lazily, so a node that restarts
 * without a quorum may not know its last entries as committed. It therefore stores the index before it answers such a command.
 */
export function decidesAccess(key: string): boolean {
  for (const prefix of accessPrefixes) if (key.startsWith(prefix)) return true
  return false
}

/**
 * @param name - must be unique among all maps, and must never change
 * @param schema - describes a value of at most 4 KiB. It must accept every value that an earlier release has stored.
 * @throws {RangeError} for a name or limits out of bounds
 */
export function defineFeatureMap<Value>(
  name: string,
  schema: z.ZodType<Value>,
  { maxKeys, maxBytes, restrictsAccess = false }: FeatureMapOptions,
): FeatureMap<Value> {
  if (!NAME.test(name)) throw new RangeError(`not a name for a map of a feature: ${name}`)
  if (maxKeys > MAX_FEATURE_KEYS || maxBytes > MAX_FEATURE_BYTES)
    throw new RangeError(`${name}: at most ${MAX_FEATURE_KEYS} keys and ${MAX_FEATURE_BYTES} bytes`)
  const codec = defineCodec(`state ${name}`, MAX_VALUE_BYTES, schema)
  const prefix = KEY.feature(name, '')
  if (restrictsAccess) accessPrefixes.add(prefix)

  const sizeOf = (draft: Draft, key: string): number => {
    const value = get(draft.tree, prefix + key)
    return value === undefined ? 0 : key.length + value.byteLength
  }
  const useIn = (tree: Tree) => readRecord(tree, KEY.featureUse(name), featureUseRecord) ?? [0, 0]

  return {
    keyOf: (key) => prefix + key,
    get: (tree, key) => readRecord(tree, prefix + key, codec),
    *entries(tree, after, start = '') {
      const range = { prefix: prefix + start, ...(after !== undefined && { from: `${prefix}${after}\0` }) }
      for (const [key, value] of entries(tree, range)) yield [key.slice(prefix.length), codec.decode(value)]
    },
    *keys(tree, start = '') {
      for (const [key] of entries(tree, { prefix: prefix + start })) yield key.slice(prefix.length)
    },
    use(tree) {
      const [keys, bytes] = useIn(tree)
      return { keys, bytes }
    },
    set(draft, key, value) {
      const written = FEATURE_KEY.test(key) ? readableBytes(codec, value) : undefined
      if (written === undefined) return { ok: false, code: 'E_COMMAND_MALFORMED' }
      const before = sizeOf(draft, key)
      const isNew = before === 0
      const [keys, bytes] = useIn(draft.tree)
      const use: [number, number] = [keys + Number(isNew), bytes - before + key.length + written.byteLength]
      if (use[0] > maxKeys || use[1] > maxBytes || (isNew && draft.room === 0)) return FULL
      if (!draft.tryWrite(prefix + key, written)) return FULL
      if (isNew) draft.room -= 1
      if (use[0] !== keys || use[1] !== bytes) draft.set(KEY.featureUse(name), featureUseRecord, use)
      return { ok: true }
    },
    delete(draft, key) {
      const before = sizeOf(draft, key)
      if (before === 0) return { ok: true }
      const [keys, bytes] = useIn(draft.tree)
      if (!draft.tryWrite(prefix + key, null)) return FULL
      if (keys === 1) draft.delete(KEY.featureUse(name))
      else draft.set(KEY.featureUse(name), featureUseRecord, [keys - 1, bytes - before])
      return { ok: true }
    },
  }
}

/** A value that cannot be decoded again must not be written, because reading it would stop every member. */
function readableBytes<Value>(codec: Codec<Value>, value: Value): Uint8Array | undefined {
  try {
    const bytes = codec.encode(value)
    return codec.decode(bytes) === undefined ? undefined : bytes
  } catch {
    return undefined
  }
}

/** Returns the prefix of the keys under which the state stores a map's entries. */
export function featureMapKeys(name: string): string {
  return KEY.feature(name, '')
}

export function featureMapHasEntries(tree: Tree, name: string): boolean {
  return get(tree, KEY.featureUse(name)) !== undefined
}
