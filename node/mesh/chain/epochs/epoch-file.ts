import {
  checkBlock,
  openBlock,
  stateCodec,
  type FinalEpoch,
  type MeshState,
} from '../../../../consensus/chain/index.ts'
import { genesisState } from '../../../../consensus/chain/genesis-state.ts'
import { certificateCodec } from '../../../../consensus/chain/certificate-codec.ts'
import { countSites } from '../../../../consensus/chain/summaries/summary-count.ts'
import { summariesIn } from '../../../../consensus/chain/summaries/summary.ts'
import type { Resolution } from '../../../../consensus/chain/types.ts'
import { decodeExport } from '../../../../consensus/light/file.ts'
import { readSet } from '../../../../consensus/light/wire.ts'
import {
  cidText,
  recoveryRow,
  verifyExport,
  type RecoveryRow,
  type ExportTrust,
  type VerifiedExport,
} from '../../../../consensus/light/index.ts'
import { genesisCodec } from '../../../../protocols/admission/codec.ts'
import type { Genesis } from '../../../../protocols/admission/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { verifyBytes } from '../../../../protocols/shared/signature.ts'
import { complexOf, epochDocument } from '../documents.ts'
import { provedReport } from '../reports/exported-reports.ts'
import { describeReport } from '../reports/verdict-rows.ts'
import { createEpochPorts } from './epoch-ports.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import type { EpochDocument } from '../schemas.ts'

/** The JSON result of verifying an exported epoch. */
export interface VerifiedEpoch {
  /** The root of trust. */
  trust: 'genesis' | 'checkpoint'
  mesh: { id: string; name: string }
  checkpoint: { height: number; cid: string } | null
  /** The heights through which the proof led; 0 is the genesis. */
  path: number[]
  /** The recoveries on that path, and the last one before it. */
  recoveries: RecoveryRow[]
  /**
   * Whether the block was recomputed from the previous state and its reports. If not, only the signatures vouch for it.
   */
  recomputed: boolean
  epoch: EpochDocument
  /** The report that the file proves to be in a summary of the epoch. */
  report?: EpochDocument['reportRows'][number]
  /** The resolutions that held in this epoch. Only a file with the state before the epoch has them. */
  resolutions?: Resolution[]
}

/**
 * Verifies an exported epoch offline, and recomputes it if the file allows that.
 *
 * @throws {CodedError} as `verifyExport`; E_LIGHT_CONTENT if the epoch is properly signed but its results are wrong
 */
export function verifyEpochFile(bytes: Uint8Array, trust: ExportTrust): VerifiedEpoch {
  const verified = verifyExport(bytes, { ...trust, verify: verifyBytes })
  const { content, mesh, header, path } = verified
  const genesis = genesisCodec.decode(content.genesis)
  const block = openBlock(content.epoch)
  if (typeof block === 'string') throw wrong(header.height, block)
  const state = stateBefore(verified, genesis)
  const code = state && checkBlock(state, block, createEpochPorts(mesh))
  if (code !== undefined) throw wrong(header.height, code)
  const final: FinalEpoch = { block, certificate: certificateCodec.decode(content.certificate) }
  const proved = provedReport(content, block)
  if (content.report !== undefined && proved === undefined)
    throw new CodedError('E_LIGHT_FILE', `the report in the file is not in any summary of epoch ${header.height}`)
  const root = verified.recoveries.find(({ height, cid }) => height === path[0] && cid !== undefined)
  const checkpoint = root === undefined ? trust.checkpoint : { height: root.height, cid: root.cid! }
  return {
    trust: verified.trust,
    mesh: { id: cidText(mesh), name: verified.name },
    checkpoint: checkpoint === undefined ? null : { height: checkpoint.height, cid: cidText(checkpoint.cid) },
    path: [...path],
    recoveries: verified.recoveries.map(recoveryRow),
    recomputed: state !== undefined,
    epoch: epochDocument(final, readSet(content.validators).validators, namesIn(genesis), state),
    ...(state?.resolutions && { resolutions: [...state.resolutions] }),
    ...(proved && { report: provedRow(proved, block, genesis, state) }),
  }
}

/** Reads the resolutions of an exported epoch without verifying it. @returns undefined if the file lacks the state */
export function resolutionsInExport(bytes: Uint8Array): readonly Resolution[] | undefined {
  const { state } = decodeExport(bytes)
  return state === null ? undefined : (stateCodec.decode(state).resolutions ?? [])
}

/** Without the state before the epoch, a report of another rhythm is shown as counted. */
function provedRow(
  { report, cell }: NonNullable<ReturnType<typeof provedReport>>,
  { header, reports }: FinalEpoch['block'],
  genesis: Genesis,
  state: MeshState | undefined,
): NonNullable<VerifiedEpoch['report']> {
  const { author, sync, omega = 0, reference = 'oscillator' } = report
  const hasRhythm = state === undefined || countSites(state, summariesIn(header.mesh, reports)).rhythm === omega
  const counted = hasRhythm && reference === (header.reference?.used ?? 'oscillator')
  return { ...namesIn(genesis).named(author), cell, t: complexOf(sync), counted, omega, ...describeReport(report) }
}

/** Returns the previous state if the exporter included it. For the first epoch it follows from the genesis. */
function stateBefore({ content, header, mesh }: VerifiedExport, genesis: Genesis): MeshState | undefined {
  if (content.state !== null) return stateCodec.decode(content.state)
  return header.height === 1 ? genesisState(genesis, mesh) : undefined
}

/** Names the founders from the genesis, and all other nodes by their peer ids. */
function namesIn({ operators }: Genesis) {
  const founders = operators.flatMap(({ cell, founders }) =>
    founders.map(({ peerId, name }) => ({ peerId, name, cell })),
  )
  const founderOf = (key: Uint8Array) => founders.find(({ peerId }) => peerId === peerIdOf(key))
  return {
    named: (key: Uint8Array) => ({ peerId: peerIdOf(key), name: founderOf(key)?.name ?? peerIdOf(key) }),
    cellOf: (key: Uint8Array) => founderOf(key)?.cell ?? '',
  }
}

function wrong(height: number, code: string): CodedError {
  return new CodedError('E_LIGHT_CONTENT', `the results of epoch ${height} do not follow from its contents (${code})`, {
    hint: 'more than two thirds of the voting power signed it anyway: tell the operators of the mesh',
  })
}
