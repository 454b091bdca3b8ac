import { z } from 'zod'
import { defineCommand, defineFeatureMap, peerIdSchema } from '../../../../consensus/cell-state/index.ts'

/** The nodes that know of blocks from outside, by peer id. Only old logs add to it, and the restore of an old backup reads it. */
export const fetchers = defineFeatureMap('outside-fetchers', z.literal(true), { maxKeys: 4096, maxBytes: 1_048_576 })

const fetcherAdd = defineCommand({
  type: 'outside-fetcher-add',
  since: 5,
  schema: { peer: peerIdSchema },
  grows: 1,
  apply: (draft, { peer }) => fetchers.set(draft, peer, true),
})

export const COMMANDS = [fetcherAdd]
