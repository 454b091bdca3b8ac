import { z } from 'zod'
import { defineCommand, defineFeatureMap } from '../../../consensus/cell-state/index.ts'

export const MAX_CHANNELS = 8
const text = z.string().max(4000)

/** The JSON text of each channel, by name. Its URL and keys are sealed. */
export const channelMap = defineFeatureMap('channels', text, { maxKeys: MAX_CHANNELS, maxBytes: 65_536 })

export const channelSet = defineCommand({
  type: 'channel-set',
  since: 5,
  schema: { key: z.string().regex(/^[a-z0-9][a-z0-9._-]{0,63}$/), text: text.nullable() },
  grows: ({ text }) => (text === null ? 0 : 1),
  apply: (draft, { key, text }) => (text === null ? channelMap.delete(draft, key) : channelMap.set(draft, key, text)),
})

export const COMMANDS = [channelSet]

export const SEALED_MAPS = [channelMap]
