import { z } from 'zod'
import {
  defineCommand,
  defineFeatureMap,
  limitRaise,
  MAX_MEMBERS,
  memberGrant,
  peerIdSchema,
} from '../../../consensus/cell-state/index.ts'
import { BOX_BYTES } from './secret-box.ts'

export const boxSchema = z
  .instanceof(Uint8Array)
  .refine(({ byteLength }) => byteLength === BOX_BYTES, `must be ${BOX_BYTES} bytes`)

/** The cell's secret, sealed for each member, by peer id. Names were its first use, hence the name of the map. */
export const secrets = defineFeatureMap<Uint8Array>('name-secret', boxSchema, {
  maxKeys: 2 * MAX_MEMBERS,
  maxBytes: 65_536,
})

/** With `isFirst`, nothing changes if there is a secret already. `null` removes the box of a former member. */
export const secretShare = defineCommand({
  type: 'name-secret',
  since: 4,
  schema: {
    isFirst: z.boolean(),
    boxes: z.array(z.tuple([peerIdSchema, boxSchema.nullable()])).max(2 * MAX_MEMBERS),
  },
  grows: ({ boxes }) => boxes.length,
  apply(draft, { isFirst, boxes }) {
    if (isFirst && secrets.use(draft.tree).keys > 0) return { ok: true }
    for (const [peerId, box] of boxes) {
      if (box === null) secrets.delete(draft, peerId)
      else {
        const result = secrets.set(draft, peerId, box)
        if (!result.ok) return result
      }
    }
    return { ok: true }
  },
})

/** The commands of the cell that came after its core commands. */
export const COMMANDS = [memberGrant, secretShare, limitRaise]

/** The cell makes a new secret only if it has none. */
export const SEALED_MAPS = [secrets]
