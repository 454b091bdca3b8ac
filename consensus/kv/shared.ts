import { hash } from 'node:crypto'
import { z } from 'zod'
import { defineFeatureMap } from '../cell-state/index.ts'
import { bytesOfKey } from './keys.ts'
import { MAX_SHARED_KEYS } from './limits.ts'

/** Other cells can read the keys that begin with this. */
export const SHARED_PREFIX = 'shared/'

/** The SHA-256 of the value, and the key's create revision, mod revision and version. */
export const sharedSchema = z.tuple([z.instanceof(Uint8Array), z.int(), z.int(), z.int()])

/** The mirror of the shared keys outside the annex, where a proof can reach them. */
export const sharedKeys = defineFeatureMap('kv-shared', sharedSchema, { maxKeys: MAX_SHARED_KEYS, maxBytes: 2_097_152 })

export function sharedName(key: string): string {
  return hash('sha256', bytesOfKey(key), 'base64url')
}

/** Has one entry once the store is used, so that every full node starts the feature. */
export const storeInUse = defineFeatureMap('kv', z.boolean(), { maxKeys: 1, maxBytes: 16 })
