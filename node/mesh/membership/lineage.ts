// The certificates by which each full node of a cell admitted the next (consensus/cell-state/adr/0002-one-roster.md).
import {
  certificateCodec,
  chainCodec,
  founderOf,
  isSigned,
  MAX_LINEAGE,
  MAX_HELLO_BYTES,
  type Certificate,
  type Genesis,
} from '../../../protocols/admission/index.ts'
import type { OwnRoster } from './roster/own-roster.ts'

/** The other fields of a hello fit into this. */
const SPARE_BYTES = 512

/** Returns the certificates above a chain that starts at no founder, oldest first, as many as fit into a hello. */
export function lineageAbove(genesis: Genesis, chain: readonly Certificate[], roster: OwnRoster): Certificate[] {
  const lineage: Certificate[] = []
  let room = MAX_HELLO_BYTES - SPARE_BYTES - chainCodec.encode([...chain]).length
  for (let peerId = chain[0]?.issuer; peerId !== undefined; peerId = lineage[0]!.issuer) {
    const bytes = founderOf(genesis, peerId) === undefined ? roster.entry(peerId)?.certificate : undefined
    if (bytes === undefined || (room -= bytes.length) < 0 || lineage.length === MAX_LINEAGE) break
    // A node that joined again has a certificate from one of its successors.
    if (lineage.some(({ subject }) => subject === peerId)) break
    lineage.unshift(certificateCodec.decode(bytes))
  }
  return lineage
}

export interface LineageView {
  /** Whether the node is a full member of the cell, as far as this node knows. */
  isActive(peerId: string): boolean
  /** Whether this node knows that the node has left or was revoked. */
  isGone(peerId: string): boolean
}

/** Whether the links lead from an active member to the last one, through full nodes of its cell that are not gone. */
export function descends(links: readonly Certificate[], { isActive, isGone }: LineageView): boolean {
  const { mesh, cell } = links.at(-1)!
  const from = links.findLastIndex(({ issuer }) => isActive(issuer))
  if (from === -1) return false
  return links.slice(from).every((link, at, path) => {
    const next = path[at + 1]
    const leadsOn =
      next === undefined || (next.issuer === link.subject && link.role === 'full' && !isGone(link.subject))
    return leadsOn && link.mesh === mesh && link.cell === cell && link.expires === undefined && isSound(link)
  })
}

/** Like `isSigned`, for a certificate whose issuer may be no valid key. */
export function isSound(certificate: Certificate): boolean {
  try {
    return isSigned(certificate)
  } catch {
    return false
  }
}
