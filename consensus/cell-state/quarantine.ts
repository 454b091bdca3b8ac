import { z } from 'zod'
import { defineFeatureMap } from './feature-map.ts'
import { whole } from './fields.ts'
import { MAX_MEMBERS } from './limits.ts'
import { timeOf } from './time.ts'
import type { Tree } from './tree.ts'

/** The members that get neither new copies nor leadership, by peer id. Times are Unix milliseconds. */
export const quarantines = defineFeatureMap('quarantine', z.strictObject({ since: whole, until: whole }), {
  maxKeys: MAX_MEMBERS,
  maxBytes: 16_384,
})

/** A quarantine ends when the cell's time has reached its end, even if no leader has removed its entry. */
export function isQuarantined(tree: Tree, peerId: string, time?: number): boolean {
  const entry = quarantines.get(tree, peerId)
  return entry !== undefined && entry.until > (time ?? timeOf(tree))
}
