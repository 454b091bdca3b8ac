export { allocate, defaultReplication, replicationOf } from './allocation.ts'
export { limitRaise } from './capacity.ts'
export { fullMembersSkip, hasNoRoom, skipsFullMembers } from './full-members.ts'
export {
  checkComplete,
  createCommandTable,
  defineCommand,
  execute,
  requestOf,
  timeOfCommand,
  type AnyDefinition,
  type CommandTable,
  type FeatureRequest,
} from './command-table.ts'
export { commandCodec, CORE_COMMANDS, CORE_TABLE, versionOf, type Command } from './commands.ts'
export { findDeparture, formatDeparture, LEFT } from './departure.ts'
export type { Draft, StateChange } from './draft.ts'
export { noteShared } from './epochs.ts'
export { deriveProvable, hasProofSecret, proofOf, type Provable } from './proof-tree.ts'
export {
  decidesAccess,
  defineFeatureMap,
  featureMapHasEntries,
  featureMapKeys,
  type FeatureMap,
} from './feature-map.ts'
export { peerIdSchema } from './fields.ts'
export { findFork, generationOf, isLeftBehind, nextGeneration, withWholeLog, type Generation } from './generation.ts'
export { memberSleeps } from './members.ts'
export { sleeps } from './sleepers.ts'
export { isExpelled, memberExpelled } from './expelled.ts'
export { grantees, isGranted, memberGrant, memberGrantMore } from './grants.ts'
export * from './limits.ts'
export {
  applyEntries,
  applyEntry,
  isAtUnfoldedMark,
  type Batch,
  type Halt,
  type Mark,
  type Outcome,
  type State,
} from './machine.ts'
export { neededVersion, requireVersion } from './needed-version.ts'
export * from './pin-claims.ts'
export { EVERYWHERE, metadataSchema, pinCidSchema, pinSpecSchema, type PinSpec } from './pin-fields.ts'
export * from './pin-readers.ts'
export { askedOf, unpin } from './pins.ts'
export { isQuarantined, quarantines } from './quarantine.ts'
export * from './readers.ts'
export {
  planRepair,
  type PinMove,
  type PinShort,
  type RepairFacts,
  type RepairPlan,
  type RepairReason,
} from './repair.ts'
export type {
  AppliedMark,
  AttestedRecord,
  CertificateRecord,
  MemberRecord,
  Result,
  RevocationRecord,
} from './records.ts'
export { rosterDerive, rosterGrant } from './roster-commands.ts'
export { namesVersion, newNames, rosterRename } from './renaming.ts'
export {
  changesMembers,
  entryRecord,
  hasRoster,
  isRosterWhole,
  memberChangedBy,
  roster,
  rosterEntry,
  rosterKey,
  rosterName,
  type Origin,
  type RosterEntry,
} from './roster.ts'
export type { Seat } from './seats.ts'
export { FOUNDER_RAFT_ID, initialState, stateOf } from './state.ts'
export {
  hasHandedOver,
  isOver,
  MAX_NOTE_CHARS,
  mayReturn,
  replacedBy,
  replacements,
  rightsBeyond,
  seniorityOf,
  successorEnd,
  successorIn,
  successorInherit,
  successorInvite,
  successorPromote,
  successorUpdate,
  type Replacement,
} from './successors.ts'
export { findTicket, isOfSeries, listRedeemers, listTickets, ticketMark, ticketVoid } from './tickets.ts'
export { timeOf, timeReset, timeResetOf } from './time.ts'
export { exchangeKey, takeOver, takeOverPins } from './take-over.ts'
export { decodeNode } from './tree-block.ts'
export {
  blocks,
  checkBlock,
  checkSubtree,
  linksOf,
  load,
  placeBelow,
  placeOf,
  spend,
  type Block,
  type Place,
} from './tree-blocks.ts'
export { backlogOf, folding, isBusy, isRootCheap, layered, withHold } from './tree-layered.ts'
export { DIVIDER_LAYER, TreeNode, type NodeRef } from './tree-node.ts'
export { decodeLinks, encodeLinks, NodeCache, tagOf, unstored, unstoredBytes, type Link } from './tree-pages.ts'
export {
  del,
  EMPTY,
  EMPTY_ROOT,
  entries,
  EntryCount,
  fromSorted,
  get,
  pathTo,
  rank,
  root,
  set,
  size,
  TreeBuilder,
  withoutAnnex,
  type Hold,
  type Tree,
  type TreeEntry,
} from './tree.ts'
export {
  holdBack,
  isCellUnconfirmed,
  isNodeUnconfirmed,
  isOutsiderUnconfirmed,
  isUnconfirmed,
  keyOfOpening,
  listNodeOpenings,
  OTHER_CELLS,
  unconfirmed,
  type Opening,
} from './unconfirmed.ts'
