import { z } from 'zod'
import {
  defineCommand,
  defineFeatureMap,
  memberOf,
  peerIdSchema,
  type Tree,
} from '../../../consensus/cell-state/index.ts'

/** The chain lists at most this many members of one cell. */
export const MAX_ADDED_SITES = 64

/** The peer ids of the cell's signal sites, which share the weight of its operator. */
export const signalSites = defineFeatureMap('signal-sites', z.literal(true), { maxKeys: 256, maxBytes: 32_768 })

export function isInCell(tree: Tree, peerId: string): boolean {
  const member = memberOf(tree, peerId)
  return member !== undefined && member.status !== 'removed'
}

/** Adds those of the nodes that are members, and drops the sites that have left the cell. */
export const siteAdd = defineCommand({
  type: 'site-add',
  since: 5,
  schema: { peerIds: z.array(peerIdSchema).min(1).max(MAX_ADDED_SITES) },
  grows: ({ peerIds }) => peerIds.length,
  apply(draft, { peerIds }) {
    const gone = [...signalSites.keys(draft.tree)].filter((peerId) => !isInCell(draft.tree, peerId))
    const results = [
      ...gone.map((peerId) => signalSites.delete(draft, peerId)),
      ...peerIds.filter((peerId) => isInCell(draft.tree, peerId)).map((peerId) => signalSites.set(draft, peerId, true)),
    ]
    return results.find(({ ok }) => !ok) ?? { ok: true }
  },
})

export const siteRemove = defineCommand({
  type: 'site-remove',
  since: 5,
  schema: { peerId: peerIdSchema },
  grows: 0,
  apply(draft, { peerId }) {
    if (signalSites.get(draft.tree, peerId) === undefined) return { ok: false, code: 'E_SITE_UNKNOWN' }
    return signalSites.delete(draft, peerId)
  },
})

export const COMMANDS = [siteAdd, siteRemove]
