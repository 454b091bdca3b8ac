// What other features may import from this one.
export { addContent } from './add/add-route.ts'
export { expectationOf, randomBlocks, readerOf } from './audit/sample.ts'
export { ClaimEdit } from './claims/claim-edit.ts'
export { claimsOn } from './claims/claims-on.ts'
export { asStored, claimAs, type LightCaller } from './claims/light-claims.ts'
export {
  asShown,
  descending,
  forgetVersionClaim,
  namesOn,
  noteVersionClaim,
  repin,
  termsOfVersions,
  versionClaimsOn,
} from './claims/version-claims.ts'
export {
  agreedNames,
  firstVersionOf,
  firstVersions,
  MAX_LISTED,
  MAX_NAMES_BYTES,
  nameValuesSchema,
  newestOfSet,
  writeFirstVersions,
  type NameValue,
} from './marks/name-readers.ts'
export { keepArgument, tellSurprises } from './cli/cli-versions.ts'
export { parseKeep } from './keep.ts'
export { untilUpdated } from './until-updated.ts'
export type { PinFilter } from './routes.ts'
export { editClaims, pinChangesOf } from './claims/claim-writer.ts'
export {
  ADDING,
  byAdding,
  byLightNode,
  byName,
  claimOf,
  described,
  isOfLightNode,
  OWNER,
  termsOf,
  VERSIONS,
  type Description,
  type PinRequest,
  withAtLeast,
  withClaim,
  without,
  PRIVATE_VERSION,
} from './claims/claims.ts'
export { featureClaims, ownerOf, requireOwnersRights, type ChangeValidator } from './claims/owners.ts'
export {
  claimedIn,
  guardsOf,
  hasMoreRights,
  isHiddenBy,
  isOrdinary,
  kindsClosedTo,
  mayPass,
  reservedFor,
  rightToRead,
} from './claims/readers.ts'
export { expiryFlag, replicationFlags, waitFlags, type WaitFlags } from './cli/cli-flags.ts'
export { showWaiting } from './cli/cli-waiting.ts'
export { checkStored } from './copies/check-stored.ts'
export { isHeldEnough } from './copies/release.ts'
export { releaseFor, waitForCopy } from './copies/until-held.ts'
export { isCellAway } from './errands.ts'
export { hashAtHolders, staysPut } from './copies/replacement.ts'
export {
  claimDocumentOf,
  claimedPinOf,
  exportRowOf,
  namesOf,
  namesOfPin,
  pinRequestOf,
  pinCidOf,
  pinCidOfText,
  timeOf,
} from './documents.ts'
export { FOLLOW_COMMANDS, follows, type Follow } from './follow-commands.ts'
export { totalOf, totalText } from './copies/total-text.ts'
export { cellName, copyTotal, type HostedCopy } from './hosted-copies.ts'
export {
  current,
  marksSweep,
  outsideMarks,
  outsideReport,
  outsideSet,
  publicMarks,
  publicSet,
  type OutsideMark,
  type OutsideReport,
  openingOfMark,
  uncheckedMarks,
  uncheckedSet,
} from './marks/mark-commands.ts'
export {
  askedMetadata,
  filtersForNote,
  hasNotes,
  NOTED,
  notesIn,
  splitFileName,
  withoutNotes,
} from './marks/file-name.ts'
export { allNamesOf } from './marks/name-text.ts'
export { CODECS, grantsOn, rootsChangedBy, type Grant } from './marks/grants.ts'
export { markRights, marksAskedBy } from './marks/mark-rights.ts'
export { markedPin, markedStatus } from './marks/marked-documents.ts'
export { ALSO_KEPT_FOR, isEpochPin, KEPT_FOR, withoutKey } from './marks/marks.ts'
export { atArgument, atFlag, contentMeant, contentToRead, nameForAt } from './meant.ts'
export { showNameHistory, resolveName } from './name-routes.ts'
export {
  aboutName,
  historyPage,
  listedVersion,
  type HistoryPage,
  type NameHistoryDocument,
  type VersionRow,
  resolved,
  type Resolved,
} from './name-schemas.ts'
export {
  changesMarks,
  cidsOfMark,
  dropEndedMarks,
  isWhollyPublic,
  liftLimit,
  markAsForeign,
  outsideMarkOf,
  publicRootOf,
  publicRoots,
  publishesAll,
  cellForMarks,
  setMarks,
  unclaimedMarks,
  type PublicRoot,
} from './marks/public-marks.ts'
export {
  addPin,
  getPin,
  listPins,
  listPinStatuses,
  recoverPins,
  removePin,
  showPinStatus,
  updatePin,
  verifyPin,
  exportPins,
  importPins,
} from './routes.ts'
export {
  addition,
  allowEmpty,
  keepParam,
  pinOptions,
  versionOutcome,
  type Addition,
  type PinRemoval,
  type VersionOutcome,
  keepersParam,
  pinExportRow,
  pinName,
  pinStatus,
  pinSummary,
  type AddPinRow,
  type PinDocument,
  type PinImportRow,
  type PinOptions,
  type PinRefusedRow,
  type PinStatusDocument,
} from './schemas.ts'
export { pinSummaryText } from './text.ts'
export { beginPeriod, claimUntil } from './claims/timed-claims.ts'
export { readsOf, type PinOperations, type PinReads } from './types.ts'
export {
  isKnownToCaller,
  publishingRisk,
  requireMayGive,
  requirePublishable,
  sharingRisk,
} from './marks/publishable.ts'
export { requireNoPrivateLink } from './marks/private-links.ts'
export {
  type CopyRow,
  isFolder,
  isHeldBack,
  openingOfCopy,
  wantedCopies,
  copiesOf,
  copyDocument,
  isoOf,
  copies,
  holds,
  holdSchema,
  reportSchema,
  type Report,
} from './copies/hosted.ts'
export {
  outsideIpfs,
  pinHosting,
  type Outside,
  type PinHosting,
  type PinNames,
  type PinSharing,
  type PinnedElsewhere,
  type PinVersions,
  type SourceRecord,
} from './optional.ts'
export { countCopies, holdsAll } from './copies/count.ts'
export { followName, unfollowName, askedName, followRow } from './follow-routes.ts'
export { nameWord, plainName, SET_APART } from './plain-name.ts'
