// What other features may import from this one.
export { checkConfiguredAddresses } from './address-advice.ts'
export type { CellRecord } from './cell-record.ts'
export { genesisText, readMembership, requireMembership } from './files.ts'
export type { Membership } from './membership.ts'
export { peerIdNamed } from './named-peer.ts'
export { isOfCell } from './of-cell.ts'
export { fullNodesOf, openFeatureStream } from './peers.ts'
