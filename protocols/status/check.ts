import type { PeerStatus, StatusRefusal } from './codec.ts'
import { MAX_VERSION_DISTANCE, PROTOCOL_VERSION } from './constants.ts'

/** What the peer's certificate says of it. */
export interface Certified {
  role: string
  cell: string
}

/** @returns the reason to disconnect, which is sent to the peer; undefined if the peer is acceptable */
export function checkStatus(status: PeerStatus, certified: Certified): StatusRefusal | undefined {
  if (Math.abs(status.protocolVersion - PROTOCOL_VERSION) > MAX_VERSION_DISTANCE) {
    return {
      code: 'E_VERSION_UNSUPPORTED',
      message: `you speak protocol version ${status.protocolVersion}, but this node speaks ${PROTOCOL_VERSION}; update the older node`,
    }
  }
  if (status.role !== certified.role) {
    return { code: 'E_STATUS_ROLE', message: `you run as ${status.role}, but your certificate says ${certified.role}` }
  }
  if (status.cell !== certified.cell) {
    return {
      code: 'E_STATUS_CELL',
      message: `you name the cell ${status.cell}, but your certificate says ${certified.cell}`,
    }
  }
  return undefined
}
