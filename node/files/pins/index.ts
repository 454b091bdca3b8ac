// What other features may import from this one.
export { addContent } from './add/add-route.ts'
export { expectationOf, randomBlocks, readerOf } from './audit/sample.ts'
export { ClaimEdit, claimsOn } from './claims/claim-edit.ts'
export { editClaims, pinChangesOf } from './claims/claim-writer.ts'
export { byName, claimOf, described, OWNER, withAtLeast, withClaim, without } from './claims/claims.ts'
export { requireOwnersRights, type ChangeValidator } from './claims/owners.ts'
export { expiryFlag, replicationFlags, waitFlags, type WaitFlags } from './cli/cli-flags.ts'
export { showWaiting } from './cli/cli-waiting.ts'
export { checkStored } from './copies/check-stored.ts'
export { isHeldEnough } from './copies/release.ts'
export { releaseFor, waitForCopy } from './copies/until-held.ts'
export { Errands, isCellAway } from './errands.ts'
export { hashAtHolders, staysPut } from './copies/replacement.ts'
export { claimDocumentOf, claimedPinOf, exportRowOf, namesOf, pinCidOf, pinCidOfText, timeOf } from './documents.ts'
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
} from './marks/mark-commands.ts'
export { askedMetadata, fileNameIn, whenAddedAs } from './marks/file-name.ts'
export { allNamesOf } from './marks/name-text.ts'
export { grantsOn, rootsChangedBy, type Grant } from './marks/grants.ts'
export { markRights, marksAskedBy } from './marks/mark-rights.ts'
export { markedPin, markedStatus } from './marks/marked-documents.ts'
export { ALSO_KEPT_FOR, KEPT_FOR, withoutKey } from './marks/marks.ts'
export { contentMeant, contentToRead } from './meant.ts'
export { removeName } from './remove-name.ts'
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
  exportPins,
  importPins,
} from './routes.ts'
export {
  keepersParam,
  pinExportRow,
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
export { readsOf, type PinOperations } from './types.ts'
export { publishingRisk, requirePublishable, sharingRisk } from './marks/publishable.ts'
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
  type SourceRecord,
} from './optional.ts'
export { countCopies, holdsAll } from './copies/count.ts'
export { followName, unfollowName, askedName, followRow } from './follow-routes.ts'
export { plainName } from './plain-name.ts'
