import { z } from 'zod'
import {
  changesMembers,
  defineCommand,
  defineFeatureMap,
  memberOf,
  peerIdSchema,
  revocationOf,
  sleeps,
  type Tree,
} from '../../../consensus/cell-state/index.ts'
import { MAX_CELL_SITES } from '../../../consensus/chain/limits.ts'
import { invitationEnd, operatorInvite, voteRecord } from './motions/commands.ts'

/** The chain lists at most this many members of one cell. */
export const MAX_ADDED_SITES = 64

/** The peer ids of the cell's signal sites, which share the weight of its operator. */
export const signalSites = defineFeatureMap('signal-sites', z.literal(true), { maxKeys: 256, maxBytes: 32_768 })

/** A member that sleeps is no site, because it would count as zero whenever it is off. */
export function isInCell(tree: Tree, peerId: string): boolean {
  const member = memberOf(tree, peerId)
  return member !== undefined && member.status !== 'removed' && !sleeps(tree, peerId)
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

/** The light nodes that are signal sites. */
export const lightSites = defineFeatureMap('light-sites', z.literal(true), {
  maxKeys: MAX_CELL_SITES,
  maxBytes: 128 * MAX_CELL_SITES,
})

/** Adds those of the nodes that are not revoked, and drops the sites that are. */
export const lightSiteAdd = defineCommand({
  type: 'light-site-add',
  since: 6,
  schema: { peerIds: z.array(peerIdSchema).min(1).max(MAX_ADDED_SITES) },
  grows: ({ peerIds }) => peerIds.length,
  apply(draft, { peerIds }) {
    const isRevoked = (peerId: string): boolean => revocationOf(draft.tree, peerId) !== undefined
    const results = [
      ...[...lightSites.keys(draft.tree)].filter(isRevoked).map((peerId) => lightSites.delete(draft, peerId)),
      ...peerIds.filter((peerId) => !isRevoked(peerId)).map((peerId) => lightSites.set(draft, peerId, true)),
    ]
    return results.find(({ ok }) => !ok) ?? { ok: true }
  },
})

export const lightSiteRemove = defineCommand({
  type: 'light-site-remove',
  since: 6,
  schema: { peerId: peerIdSchema },
  grows: 0,
  apply(draft, { peerId }) {
    if (lightSites.get(draft.tree, peerId) === undefined) return { ok: false, code: 'E_SITE_UNKNOWN' }
    return lightSites.delete(draft, peerId)
  },
})

/** The peer ids on the cell's list of sites, full nodes first, without those that have left the cell. */
export function listedSites(tree: Tree): string[] {
  const full = [...signalSites.keys(tree)].filter((peerId) => isInCell(tree, peerId))
  return [...full, ...lightSites.keys(tree)].filter((peerId) => revocationOf(tree, peerId) === undefined)
}

/** Whether a change of this key of the cell's state can change `listedSites`. */
export function changesSites(key: string): boolean {
  return (
    changesMembers(key) ||
    ['sleeper/', signalSites.keyOf(''), lightSites.keyOf('')].some((prefix) => key.startsWith(prefix))
  )
}

export const COMMANDS = [siteAdd, siteRemove, lightSiteAdd, lightSiteRemove, voteRecord, operatorInvite, invitationEnd]
