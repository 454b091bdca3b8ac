import { z } from 'zod'
import {
  defineCommand,
  defineFeatureMap,
  MAX_GROWTH,
  pinChangeSchema,
  preparePinChanges,
  type Result,
} from '../../../../consensus/cell-state/index.ts'

const text = z.string()
/** What the client sent. `cid` keeps the client's spelling. */
const given = { cid: text, name: text.nullable(), origins: z.array(text), meta: z.array(z.tuple([text, text])) }
const requestSchema = z.strictObject({ ...given, created: z.int() })
export type PinningRequest = z.output<typeof requestSchema>

/** The key is `HOLDER/CID-NONCE`, and its part after the slash is the request's id. */
export const requests = defineFeatureMap('pin-requests', requestSchema, { maxKeys: 65_536, maxBytes: 33_554_432 })
const latest = defineFeatureMap('pin-request-time', z.int(), { maxKeys: 1, maxBytes: 64 })

/** Adds a request, removes one, or does both, and changes the claims on their pins in the same step. */
export const requestSet = defineCommand({
  type: 'pin-request-set',
  since: 5,
  schema: {
    add: z.strictObject({ key: text, ...given }).nullable(),
    remove: text.nullable(),
    pins: z.array(pinChangeSchema).max(2),
  },
  grows: ({ add }) => (add === null ? 0 : MAX_GROWTH),
  apply(draft, { add, remove, pins }): Result {
    if (remove !== null && requests.get(draft.tree, remove) === undefined) return { ok: false, code: 'E_PIN_CHANGED' }
    const writePins = preparePinChanges(draft, pins)
    if (typeof writePins !== 'function') return writePins
    if (add !== null) {
      const { key, ...request } = add
      // Clients page by this time, so two requests must never share it.
      const created = Math.max(draft.time, (latest.get(draft.tree, 'created') ?? 0) + 1)
      const timed = latest.set(draft, 'created', created)
      const added = timed.ok ? requests.set(draft, key, { ...request, created }) : timed
      if (!added.ok) return added
    }
    const removed = remove === null ? undefined : requests.delete(draft, remove)
    return removed?.ok === false ? removed : writePins()
  },
})

export const COMMANDS = [requestSet]
