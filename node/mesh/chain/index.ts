// What other features may import from this one.
export { ChainStore, damagedChain } from './chain.ts'
export { saveProof } from './proofs/cli-save.ts'
export { nodeWordPairs, readBounded, trustFlags, type NodeWord, type TrustFlags } from './proofs/flags.ts'
export { formerSigners, verifyTrusting, type ProofTrust } from './proofs/cli-trust.ts'
export { sendMotion, whenFlags, type When } from './cli-validators.ts'
export { resolutionsInExport, verifyEpochFile } from './epochs/epoch-file.ts'
export { chainReasons } from './operations.ts'
export { reassignEpochs } from './open.ts'
export { readMemory } from './recovery/memory-file.ts'
export { changeToAccept } from './recovery/own-cell.ts'
export { REQUEST_WORDS } from './recovery/request-words.ts'
export { cancelRecovery, followRecovery, recoverChain } from './recovery/routes.ts'
export { exportEpoch, listMotions, moveMotion, showValidators, voteOnMotion } from './routes.ts'
export {
  chainSummary,
  changeDocument,
  lockCount,
  participationDocument,
  signedClocks,
  signedEvent,
  type ChainSummary,
  type ValidatorsDocument,
} from './schemas.ts'
export { chainText, dissentersText, formatEvent, formatSplit } from './text.ts'
export { damagedWal } from './wal.ts'
export { factsOf } from './attestation-proposer.ts'
export type { NodeChain } from './service.ts'
export { changesSites, lightSiteAdd, listedSites, MAX_ADDED_SITES } from './commands.ts'
export { siteReport } from './epochs/epoch-ports.ts'
export { reportsInExport } from './reports/exported-reports.ts'
export { describeEvent } from './reports/verdict-rows.ts'
export { ReportProofs } from './reports/report-proofs.ts'
export { listReleased } from './newcomers.ts'
export { formatClocks } from './clocks-text.ts'
export { countLock, describeClocks } from './reports/lock-rows.ts'
export { shortId } from './motions/text.ts'
export { findOwnWords, listRequests, listWaitingForApproval, wordsOf } from './recovery/requests.ts'
export { unlistSite } from './reports/sites.ts'
export { tGlobal } from './schemas.ts'
export { describeTGlobal } from './reports/verdict-rows.ts'
export { formatTGlobal } from './clocks-text.ts'
