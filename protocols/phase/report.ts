import type { Ed25519PrivateKey } from '@libp2p/interface'
import { equals } from 'uint8arrays/equals'
import { CodedError, codeOf } from '../shared/errors.ts'
import { sign, verify } from '../shared/signature.ts'
import { ignore, reject, type Verdict } from '../shared/verdict.ts'
import { decodeReport, encodeReport, envelopeCodec, type PhaseReport } from './codec.ts'
import { MAX_CLOCK_DIFFERENCE_MS, PHASE_DOMAIN } from './constants.ts'

const USUAL_MAX_AGE_MS = 420_000

/** @returns the envelope to publish, ≤ 512 bytes */
export async function signReport(key: Ed25519PrivateKey, report: PhaseReport): Promise<Uint8Array> {
  if (!equals(key.publicKey.raw, report.author)) {
    throw new CodedError('E_REPORT_AUTHOR', 'only its author can sign a report')
  }
  const body = encodeReport(report)
  return envelopeCodec.encode({ b: body, s: await sign(key, PHASE_DOMAIN, body) })
}

export interface ReportContext {
  /** CID bytes of our genesis document. */
  mesh: Uint8Array
  /** Raw public key of the gossip message's origin. */
  from: Uint8Array
  nowMs: number
  /** Whether the epoch is still open. A report for an open epoch may be up to `maxAgeMs` old. */
  isOpen?: (epoch: number) => boolean
  /** The default suits the policy of a new mesh. */
  maxAgeMs?: number | undefined
}

/**
 * Judges a report by its bytes alone. The receiver checks for replays and rates itself.
 *
 * @returns the report, or a verdict on the sender. Every fault here is provably the author's, except a time that is too
 * far from ours, which may be a replay by another peer or a fault of our own clock
 */
export function openReport(bytes: Uint8Array, context: ReportContext): PhaseReport | Verdict {
  return judged(bytes, (report) => {
    if (!equals(report.mesh, context.mesh)) return reject('E_REPORT_MESH')
    if (!equals(report.author, context.from)) return reject('E_REPORT_AUTHOR')
    return isOfNow(report, context) ? undefined : ignore('E_REPORT_TIME')
  })
}

/** Like {@link openReport}, but ignores the sender and the time. It is for reports that the chain carries. */
export function readReport(bytes: Uint8Array, mesh: Uint8Array): PhaseReport | Verdict {
  return judged(bytes, (report) => (equals(report.mesh, mesh) ? undefined : reject('E_REPORT_MESH')))
}

/** Decodes an envelope of a final epoch, which the validators have already verified. @throws {CodedError} E_FRAME_… */
export function reportIn(bytes: Uint8Array): PhaseReport {
  return decodeReport(envelopeCodec.decode(bytes).b)
}

/** Whether T_sync is the mean of master and emissary, within rounding. A node without a master has no such mean. */
export function isMeanOfHalves({ master, emissary, sync }: PhaseReport): boolean {
  return master !== null && sync.every((part, i) => Math.abs(2 * part - master[i]! - emissary[i]!) <= 2)
}

export function isReport(result: PhaseReport | Verdict): result is PhaseReport {
  return !('kind' in result)
}

/**
 * The signature is checked last, because it costs more than all the rest. An envelope has only one encoding, so that
 * nobody can turn one report into two.
 */
function judged(bytes: Uint8Array, fault: (report: PhaseReport) => Verdict | undefined): PhaseReport | Verdict {
  try {
    const envelope = envelopeCodec.decode(bytes)
    if (!equals(envelopeCodec.encode(envelope), bytes)) return reject('E_FRAME_MALFORMED')
    const report = decodeReport(envelope.b)
    const verdict = fault(report)
    if (verdict !== undefined) return verdict
    return verify(report.author, PHASE_DOMAIN, envelope.b, envelope.s) ? report : reject('E_REPORT_SIGNATURE')
  } catch (error) {
    return reject(codeOf(error))
  }
}

/** A report of an open epoch is repeated unchanged, so it may be older than the clocks differ. */
function isOfNow({ time, epoch }: PhaseReport, { nowMs, isOpen, maxAgeMs = USUAL_MAX_AGE_MS }: ReportContext): boolean {
  if (time - nowMs > MAX_CLOCK_DIFFERENCE_MS) return false
  return nowMs - time <= MAX_CLOCK_DIFFERENCE_MS || (nowMs - time <= maxAgeMs && isOpen?.(epoch) === true)
}
