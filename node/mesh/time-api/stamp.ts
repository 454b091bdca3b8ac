import { z } from 'zod'
import { isOneHonest, isQuorum, powerOf, totalPower } from '../../../consensus/chain/validators.ts'
import { equalBytes } from '../../../consensus/light/bytes.ts'
import { cidText, MAX_EXPORT_BYTES, verifyExport } from '../../../consensus/light/index.ts'
import { readSet } from '../../../consensus/light/wire.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { defineCodec } from '../../../protocols/shared/codec.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { bytes } from '../../../protocols/shared/fields.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import { verify, verifyBytes } from '../../../protocols/shared/signature.ts'
import { signedTime, STAMP_DOMAIN, stampBody } from '../../../protocols/time/index.ts'
import { formerSigners, type ProofTrust } from '../chain/index.ts'

export const STAMP_FORMAT = 'kairos-time-stamp/1'
const MAX_SIGNATURES = 1024

const signature = signedTime.extend({ key: bytes(32) })
export type StampSignature = z.output<typeof signature>

/** The file of `kairos time stamp`. `epoch` is an exported epoch, which proves who the validators are. */
export const stampFile = defineCodec(
  'time stamp',
  MAX_EXPORT_BYTES,
  z.strictObject({
    format: z.literal(STAMP_FORMAT),
    sha256: bytes(32),
    signatures: z.array(signature).max(MAX_SIGNATURES),
    epoch: bytes(1, MAX_EXPORT_BYTES),
  }),
)

export interface VerifiedStamp {
  sha256: string
  existedBy: string
  /** Whether `existedBy` is in UTC as operators vouch for it, or in mesh time. */
  isUtc: boolean
  mesh: { id: string; name: string }
  /** The enclosed epoch as HEIGHT:CID. */
  checkpoint: string
  signers: string[]
  /** The signers' share of the voting power, from 0 to 1. */
  power: number
}

type Validators = Parameters<typeof totalPower>[0]

export function isSignedBy(one: StampSignature, mesh: Uint8Array, sha256: Uint8Array): boolean {
  return one.earliest <= one.latest && verify(one.key, STAMP_DOMAIN, stampBody(mesh, sha256, one), one.signature)
}

/**
 * The earliest time by which more than a third of the power, and so at least one honest validator, had seen the hash.
 *
 * @param signatures - valid, and each by another key
 * @returns undefined unless more than two thirds of the power have signed
 */
export function existedBy(
  signatures: readonly StampSignature[],
  validators: Validators,
): { time: number; isUtc: boolean } | undefined {
  const total = totalPower(validators)
  const inUtc = signatures.filter(({ isUtc }) => isUtc)
  const isUtc = isQuorum(signedPower(inUtc, validators), total)
  if (!isQuorum(signedPower(signatures, validators), total)) return undefined
  let passed = 0
  const sorted = (isUtc ? inUtc : signatures).toSorted((a, b) => a.latest - b.latest)
  return { time: sorted.find(({ key }) => isOneHonest((passed += powerOf(validators, key)), total))!.latest, isUtc }
}

export function signedPower(signatures: readonly StampSignature[], validators: Validators): number {
  return signatures.reduce((sum, { key }) => sum + powerOf(validators, key), 0)
}

/** Verifies a stamp offline. @throws {CodedError} E_STAMP_FILE, E_STAMP_INVALID, or what `verifyExport` throws */
export function verifyStamp(file: Uint8Array, sha256: Uint8Array, trust: ProofTrust): VerifiedStamp {
  const stamp = decodeStamp(file)
  const hex = stamp.sha256.toHex()
  if (!equalBytes(stamp.sha256, sha256))
    throw new CodedError('E_STAMP_INVALID', `the stamp is for other content, whose SHA-256 is ${hex}`, {
      hint: 'the file has changed since it was stamped, or the proof belongs to another file',
    })
  const { mesh, name, header, cid, content } = verifyExport(stamp.epoch, { ...trust, verify: verifyBytes })
  const { validators } = readSet(content.validators)
  const signers = stamp.signatures.map(({ key }) => peerIdOf(key))
  const isValid = (one: StampSignature): boolean => powerOf(validators, one.key) > 0 && isSignedBy(one, mesh, sha256)
  const found =
    new Set(signers).size === signers.length &&
    stamp.signatures.every(isValid) &&
    existedBy(stamp.signatures, validators)
  if (!found)
    throw new CodedError(
      'E_STAMP_INVALID',
      `the stamp is not validly signed by more than two thirds of the validators of epoch ${header.height}`,
      {
        hint: 'the proof is damaged or forged',
      },
    )
  // More than a third of the power can date a stamp back.
  const former = stamp.signatures.filter(({ key }) => trust.isFormer?.(key))
  if (isOneHonest(signedPower(former, validators), totalPower(validators))) throw formerSigners()
  return {
    sha256: hex,
    existedBy: new Date(found.time).toISOString(),
    isUtc: found.isUtc,
    mesh: { id: cidText(mesh), name },
    checkpoint: `${header.height}:${cidText(cid)}`,
    signers,
    power: signedPower(stamp.signatures, validators) / totalPower(validators),
  }
}

/** @throws {CodedError} E_STAMP_FILE */
export function decodeStamp(file: Uint8Array): ReturnType<typeof stampFile.decode> {
  try {
    return stampFile.decode(file)
  } catch (cause) {
    throw new CodedError('E_STAMP_FILE', 'the proof is not a time stamp, or it is damaged', {
      hint: `name the stamped file first, and then the proof that ${kairos('time stamp')} wrote`,
      cause,
    })
  }
}
