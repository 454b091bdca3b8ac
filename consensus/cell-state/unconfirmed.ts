// The state from which a new generation starts may be older than a withdrawal, so the cell gives no access until its
// owner has confirmed it.
import { hash } from 'node:crypto'
import type { Draft } from './draft.ts'
import { defineFeatureMap, featureMapKeys } from './feature-map.ts'
import { whole } from './fields.ts'
import { MAX_FEATURE_BYTES, MAX_FEATURE_KEYS } from './limits.ts'
import { certificateOf } from './readers.ts'
import { roster, rosterEntry, type Origin } from './roster.ts'
import { get, type Tree } from './tree.ts'

/** Something that lets others in. A thing that is made anew has another `stamp`, and so needs no confirmation. */
export interface Opening {
  kind: string
  name: string
  stamp?: number
}

/** The stamps of the openings that wait. */
export const unconfirmed = defineFeatureMap('unconfirmed', whole, {
  maxKeys: MAX_FEATURE_KEYS,
  maxBytes: MAX_FEATURE_BYTES,
  restrictsAccess: true,
})
/** This entry has the time of the last restore or recovery, and stays. */
const RESTORED = 'restored'
/** The state does not list the other cells, so one opening stands for all of them. */
export const OTHER_CELLS: Opening = { kind: 'cell', name: '*' }

export function keyOfOpening({ kind, name }: Opening): string {
  const key = `${kind}/${name}`
  return key.length > 256 ? hash('sha256', key) : key
}

export function isUnconfirmed(tree: Tree, opening: Opening): boolean {
  return unconfirmed.get(tree, keyOfOpening(opening)) === (opening.stamp ?? 0)
}

/**
 * Call it on the state from which a new generation starts.
 *
 * @param self - the node that starts the generation, and so needs no confirmation
 * @returns false if the map is full
 */
export function holdBack(draft: Draft, openings: readonly Opening[], nowMs: number, self = ''): boolean {
  draft.room = draft.maxNodeBytes = Infinity
  const held = [OTHER_CELLS, ...openings].map((one) => [keyOfOpening(one), one.stamp ?? 0] as const)
  const fits = [[RESTORED, nowMs] as const, ...held].every(([key, value]) => unconfirmed.set(draft, key, value).ok)
  unconfirmed.delete(draft, keyOfOpening({ kind: 'node', name: self }))
  return fits
}

function openingOfNode(tree: Tree, peerId: string): Opening {
  return { kind: 'node', name: peerId, stamp: certificateOf(tree, peerId)?.issued ?? 0 }
}

export function* listNodeOpenings(tree: Tree, origin: Origin): Generator<Opening & { label: string }> {
  for (const { peerId, name, status } of roster(tree, origin))
    if (status === 'active') yield { ...openingOfNode(tree, peerId), label: name }
}

/**
 * Tells whether a node of the cell must wait for the owner. One that the state does not know may have joined and been
 * removed since, or have its certificate from a thief.
 */
export function isNodeUnconfirmed(
  tree: Tree,
  origin: Origin,
  peerId: string,
  certificate?: { issuer: string; issued: number },
): boolean {
  const restoredAt = unconfirmed.get(tree, RESTORED)
  if (restoredAt === undefined) return false
  if (rosterEntry(tree, origin, peerId) !== undefined) return isUnconfirmed(tree, openingOfNode(tree, peerId))
  // This copy of the state may not show a node yet that has just joined.
  if (certificate === undefined || certificate.issued < restoredAt) return true
  return isNodeUnconfirmed(tree, origin, certificate.issuer)
}

/** The owner lets one of the other cells in by a share of the kind `cell`, and all of them by confirming `OTHER_CELLS`. */
export function isCellUnconfirmed(tree: Tree, cell: string): boolean {
  if (!isUnconfirmed(tree, OTHER_CELLS)) return false
  const opening = { kind: OTHER_CELLS.kind, name: cell }
  return get(tree, featureMapKeys('shares') + keyOfOpening(opening)) === undefined || isUnconfirmed(tree, opening)
}

/** Tells whether a node of another cell must wait for the owner. One that this cell has invited since need not. */
export function isOutsiderUnconfirmed(tree: Tree, peerId: string, cell: string): boolean {
  if (!isCellUnconfirmed(tree, cell)) return false
  return (certificateOf(tree, peerId)?.issued ?? 0) < unconfirmed.get(tree, RESTORED)!
}
