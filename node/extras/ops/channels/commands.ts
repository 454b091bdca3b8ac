import { z } from 'zod'
import { defineCommand, defineFeatureMap, requireVersion } from '../../../../consensus/cell-state/index.ts'

export const MAX_CHANNELS = 8
const key = z.string().regex(/^[a-z0-9][a-z0-9._-]{0,63}$/)
const text = z.string().max(4000)

/** The JSON text of each channel, by name. Its URL and keys are sealed. */
export const channelMap = defineFeatureMap('channels', text, { maxKeys: MAX_CHANNELS, maxBytes: 65_536 })

export const channelSet = defineCommand({
  type: 'channel-set',
  since: 5,
  schema: { key, text: text.nullable() },
  grows: ({ text }) => (text === null ? 0 : 1),
  apply: (draft, { key, text }) => (text === null ? channelMap.delete(draft, key) : channelMap.set(draft, key, text)),
})

/** A member without version 6 would overlook a WhatsApp channel, so the state records that version. */
export const whatsappSet = defineCommand({
  type: 'channel-set-whatsapp',
  since: 6,
  schema: { key, text },
  grows: 1,
  apply(draft, { key, text }) {
    const result = channelMap.set(draft, key, text)
    if (result.ok) requireVersion(draft, 6)
    return result
  },
})

export const MAX_BROWSERS = 64

/** The JSON text of the VAPID key and of each browser that gets notifications. Their secrets are sealed. */
export const pushMap = defineFeatureMap('push', text, { maxKeys: MAX_BROWSERS + 1, maxBytes: 393_216 })

/** `was` is the entry that the proposer has seen, so that no member replaces a key or a subscription by accident. */
export const pushSet = defineCommand({
  type: 'push-set',
  since: 7,
  schema: { key: z.string().regex(/^[a-z]+\/[a-z0-9._-]{1,64}$/), text: text.nullable(), was: text.nullable() },
  grows: ({ text, was }) => (text !== null && was === null ? 1 : 0),
  apply(draft, { key, text, was }) {
    const now = pushMap.get(draft.tree, key) ?? null
    if (now === text) return { ok: true }
    if (now !== was) return { ok: false, code: 'E_CHANNEL_CHANGED' }
    const result = text === null ? pushMap.delete(draft, key) : pushMap.set(draft, key, text)
    if (result.ok) requireVersion(draft, 7)
    return result
  },
})

export const COMMANDS = [channelSet, whatsappSet, pushSet]

export const SEALED_MAPS = [channelMap, pushMap]
