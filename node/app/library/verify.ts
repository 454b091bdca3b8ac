/**
 * Verifies an epoch of a mesh's record, what a name of a cell stands for, or the readings of its sites, in Node or in a page, without a node and without asking anybody.
 *
 * `kairos epoch export HEIGHT -o FILE` writes an epoch with all that proves it. Whoever reads the file must know one
 * thing from elsewhere: the mesh's id (`kairos id`) while the mesh is young, or a checkpoint. The checkpoint that the command
 * prints never expires. An earlier one lasts for the trusting period, which {@link trustingMsIn} reads from a verified epoch.
 *
 * ```ts
 * const epoch = verifyExport(bytes, { mesh: parseCid(meshId), now: Date.now() })
 * console.log(epoch.header.height, epoch.header.t.map((part) => part / 2 ** 30), epoch.signedPower, epoch.totalPower)
 * ```
 *
 * Where the sites are compared with each other, `header.frequency` is their agreed frequency, and `header.dissent` names those that stood apart.
 * `header.event` has the extremes of an event, and `header.split` the groups of a mesh that has fallen apart.
 *
 * `kairos name prove CELL/NAME -o FILE` does the same for a name, which {@link verifyName} checks.
 *
 * `kairos signal prove NAME -o FILE` does the same for the readings of sensors, which {@link verifyReadings} checks.
 *
 * `epoch.recoveries` lists the breaks of a chain that halted and was recovered by its operators. Unless more than half of the
 * trusted power signed a recovery, the file is refused with `E_LIGHT_RECOVERY` until the reader supplies its `checkpoint`.
 *
 * A file that proves nothing is refused with a {@link CodedError}, whose `code` says why.
 *
 * @packageDocumentation
 */
export { CodedError } from '../../../protocols/shared/errors.ts'
export type {
  AgreedEvent,
  AgreedFrequency,
  Break,
  ComplexQ30,
  Dissent,
  EpochDecision,
  EpochHeader,
  EventTimes,
  Reference,
  References,
  SplitGroup,
} from '../../../consensus/chain/types.ts'
export type { Signed } from '../../../consensus/light/certificate.ts'
export { MAX_EXPORT_BYTES, type ExportBytes, type HopBytes } from '../../../consensus/light/file.ts'
export {
  MAX_NAME_PROOF_BYTES,
  verifyName,
  type NameVersion,
  type VerifiedName,
} from '../../../consensus/light/name-proof.ts'
export type { VerifiedRecovery } from '../../../consensus/light/recovery.ts'
export { DEFAULT_TRUSTING_MS } from '../../../consensus/light/skip.ts'
export { trustingMsIn } from '../../../consensus/light/trusting-period.ts'
export { verifyStrict, type Verifier } from '../../../consensus/light/strict.ts'
export { cidText, parseCheckpoint, parseCid, type Checkpoint } from '../../../consensus/light/text.ts'
export { verifyExport, type ExportTrust, type VerifiedExport } from '../../../consensus/light/verify-export.ts'
export type { UnknownReason } from '../../../protocols/signals/tracks.ts'
export type { Columns } from '../../extras/sensing/readings/format/columns.ts'
export type { Unzstd } from '../../extras/sensing/readings/format/segment.ts'
export type { ComparedSite, PastComparison } from '../../extras/sensing/readings/past/comparison.ts'
export type { Gap, SiteStatistics } from '../../extras/sensing/readings/past/statistics.ts'
export {
  MAX_READINGS_PROOF_BYTES,
  verifyReadings,
  type ReadingsTrust,
  type VerifiedReadings,
  type VerifiedSite,
} from '../../extras/sensing/readings/proof/on-demand.ts'
export type { Validator } from '../../../wasm/bft/types.ts'
