import { z } from 'zod'
import {
  defineCommand,
  defineFeatureMap,
  fullMembersSkip,
  limitRaise,
  MAX_MEMBERS,
  memberExpelled,
  memberGrant,
  memberGrantMore,
  members,
  memberSleeps,
  peerIdSchema,
  requireVersion,
  rosterDerive,
  rosterGrant,
  rosterRename,
  ticketVoid,
  type Tree,
} from '../../../consensus/cell-state/index.ts'
import { BOX_BYTES } from './secret-box.ts'
import { nodeLabelSet } from './members/node-labels.ts'
import { voterLimitSet } from './members/voter-limit.ts'

export const boxSchema = z
  .instanceof(Uint8Array)
  .refine(({ byteLength }) => byteLength === BOX_BYTES, `must be ${BOX_BYTES} bytes`)

/** The cell's first secret, sealed for each member, by peer id. Names were its first use, hence the name of the map. */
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

/** The newest secret, sealed for each member, by peer id. The map is empty until the cell replaces its first secret. */
export const newestSecrets = defineFeatureMap<Uint8Array>('secret-newest', boxSchema, {
  maxKeys: MAX_MEMBERS,
  maxBytes: 65_536,
})

/** Each replaced secret, sealed with its successor, by number. The first secret has the number 0. */
export const replacedSecrets = defineFeatureMap<Uint8Array>('secret-replaced', boxSchema, {
  maxKeys: 65_536,
  maxBytes: 8 * 1024 * 1024,
})

/** Whether the peers are exactly the members that have not been removed. */
export function areTheMembers(tree: Tree, peerIds: Iterable<string>): boolean {
  const present = members(tree).flatMap(({ peerId, status }) => (status === 'removed' ? [] : [peerId]))
  return new Set(peerIds).symmetricDifference(new Set(present)).size === 0
}

/** Whether a peer can open all secrets of the cell. */
export function holdsSecrets(tree: Tree, peerId: string): boolean {
  return (newestSecrets.use(tree).keys > 0 ? newestSecrets : secrets).get(tree, peerId) !== undefined
}

/** Replaces the secret with this number. Nothing changes if it was replaced already, or if the members have changed. */
export const secretReplace = defineCommand({
  type: 'secret-replace',
  since: 6,
  schema: {
    number: z.int().min(0),
    replaced: boxSchema,
    boxes: z
      .array(z.tuple([peerIdSchema, boxSchema]))
      .min(1)
      .max(MAX_MEMBERS),
  },
  grows: ({ boxes }) => boxes.length + 1,
  apply(draft, { number, replaced, boxes }) {
    const holders = boxes.map(([peerId]) => peerId)
    if (number !== replacedSecrets.use(draft.tree).keys || !areTheMembers(draft.tree, holders)) return { ok: true }
    const result = replacedSecrets.set(draft, String(number), replaced)
    if (!result.ok) return result
    // Only a node of the tree that grows too large can refuse these writes, and that undoes the whole command.
    for (const peerId of newestSecrets.keys(draft.tree).toArray()) newestSecrets.delete(draft, peerId)
    for (const [peerId, box] of boxes) newestSecrets.set(draft, peerId, box)
    requireVersion(draft, 6)
    return { ok: true }
  },
})

const motionId = z.string().regex(/^[0-9a-f]{64}$/)
const exitMotions = defineFeatureMap('operator-exit', motionId, { maxKeys: 1, maxBytes: 256 })

/** Only stored logs have this command. The command `vote-record` now speaks for the cell's validators. */
const operatorLeave = defineCommand({
  type: 'operator-leave',
  since: 9,
  schema: { motion: motionId },
  grows: 1,
  apply: (draft, { motion }) => exitMotions.set(draft, 'motion', motion),
})

/** The commands of the cell that came after its core commands. */
export const COMMANDS = [
  memberGrant,
  memberGrantMore,
  memberExpelled,
  memberSleeps,
  secretShare,
  fullMembersSkip,
  limitRaise,
  secretReplace,
  voterLimitSet,
  rosterDerive,
  rosterGrant,
  rosterRename,
  operatorLeave,
  ticketVoid,
  nodeLabelSet,
]

/** The cell makes a first secret only if it has none. */
export const SEALED_MAPS = [secrets, newestSecrets, replacedSecrets]
