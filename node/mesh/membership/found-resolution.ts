import { peerIdFromCID, peerIdFromString } from '@libp2p/peer-id'
import { CID } from 'multiformats/cid'
import type { Resolution } from '../../../consensus/chain/types.ts'

/** The operators give the right `found` by a resolution whose document is the CID of a member's key. */
export function foundResolution(cell: string, peerId: string): Pick<Resolution, 'name' | 'document'> {
  return { name: foundResolutionName(cell), document: peerIdFromString(peerId).toCID().toString() }
}

export function foundResolutionName(cell: string): string {
  return `found.${cell}`
}

/** @returns the member of the cell to which the operators have given the right */
export function givenFound(
  cell: string,
  resolutions: readonly Pick<Resolution, 'name' | 'document'>[] = [],
): string | undefined {
  const document = resolutions.find(({ name }) => name === foundResolutionName(cell))?.document
  try {
    return document && peerIdFromCID(CID.parse(document)).toString()
  } catch {
    // Somebody has adopted another kind of document under this name.
    return undefined
  }
}
