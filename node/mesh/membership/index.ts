// What other features may import from this one.
export { checkConfiguredAddresses } from './address-advice.ts'
export type { CellRecord } from './cell-record.ts'
export { setUp, setUpOptions, type SetUpFlags } from './cli/set-up.ts'
export { genesisText, readMembership, readSleeps, requireMembership, writeSleeps } from './files.ts'
export { folded } from './free-name.ts'
export { foundResolution, givenFound } from './found-resolution.ts'
export { mayNotInvite } from './invitation.ts'
export type { Membership } from './membership.ts'
export { peerIdNamed } from './named-peer.ts'
export { isFellow, isOfCell, readsAllContent } from './of-cell.ts'
export type { OwnRoster } from './roster/own-roster.ts'
export {
  fullNodesOf,
  hasLeftMesh,
  knownCells,
  pickOtherFullNode,
  requireOtherCell,
  withoutDeparted,
  type PeerNode,
} from './peers.ts'
export { askCell, askLast, unreachable, type AskRules } from './ask-cell.ts'
export { renameMember } from './routes.ts'
export { isStranded } from './roster/departures.ts'
export { describeRefusal, listRefusals } from './roster/refusal-checks.ts'
export { rankOf, widestScope } from './ticket-routes.ts'
export type { InviteDocument, InviteRequest } from './routes.ts'
export { makeOffer, offerSpace, offerText } from './offer-space.ts'
export type { TpmGate } from './invite-hooks.ts'
