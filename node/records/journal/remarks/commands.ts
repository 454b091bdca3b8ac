import { z } from 'zod'
import { defineCommand, defineFeatureMap } from '../../../../consensus/cell-state/index.ts'
import { memoryKey } from './format.ts'

/** The memories that the cell has forgotten, by their keys. A record stays, so that no old copy brings a text back. */
export const forgotten = defineFeatureMap('memory-forgotten', z.literal(true), {
  maxKeys: 131_072,
  maxBytes: 33_554_432,
})

export const memoryForget = defineCommand({
  type: 'memory-forget',
  since: 12,
  schema: { key: memoryKey },
  grows: 1,
  apply: (draft, { key }) => forgotten.set(draft, key, true),
})

export const COMMANDS = [memoryForget]
