// Checks Intel's revocations and firmware levels. The library gets everything from the caller, and contacts nothing.
import type { X509Certificate } from 'node:crypto'
import dcap from '@phala/dcap-qvl'
import { z } from 'zod'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { decoderFor } from '../../../base/text/decode.ts'
import { certificatesIn } from './certificates.ts'
import { invalidReport } from './reports.ts'

const binary = z.union([z.hex(), z.array(z.int().min(0).max(255))])
/** A chain of the processor that the file may also hold is left out, so that the quote's own is checked. */
const collateral = z.object({
  pck_crl_issuer_chain: z.string(),
  root_ca_crl: binary,
  pck_crl: binary,
  tcb_info_issuer_chain: z.string(),
  tcb_info: z.string(),
  tcb_info_signature: binary,
  qe_identity_issuer_chain: z.string(),
  qe_identity: z.string(),
  qe_identity_signature: binary,
})
type Collateral = z.output<typeof collateral>

/** With these statuses the firmware is current, although Intel may advise further measures. */
const CURRENT = ['UpToDate', 'SWHardeningNeeded', 'ConfigurationNeeded', 'ConfigurationAndSWHardeningNeeded']
const BELOW_EVERY_LEVEL = /No matching TCB level|below minimum required/
const REVOKED = /Certificate is revoked|TCB status is invalid: Revoked/
const UPDATE = 'do not trust the machine until its operator has updated its firmware and restarted it'

export interface Platform {
  /** Intel's name for the state of the platform. */
  status: string
  advisories: string[]
}

/** @throws {CodedError} E_INVALID_INPUT */
export function collateralIn(bytes: Buffer, file: string): Collateral {
  try {
    return collateral.parse(JSON.parse(decoderFor(bytes).decode(bytes)))
  } catch (cause) {
    throw new CodedError('E_INVALID_INPUT', `${file} cannot be read as Intel’s collateral`, {
      hint: `give a JSON object with ${Object.keys(collateral.shape).join(', ')}`,
      cause,
    })
  }
}

/** @throws {CodedError} E_ATTEST_INVALID unless the collateral is valid, and says that the platform is current */
export function checkPlatform(
  quote: Buffer,
  given: Collateral,
  { roots, nowMs }: { roots: readonly X509Certificate[]; nowMs: number },
): Platform {
  const claimed = certificatesIn(given.tcb_info_issuer_chain, 'the collateral').at(-1)!
  const root = roots.find(({ raw }) => raw.equals(claimed.raw))
  if (root === undefined) throw unusable('the roots do not certify it')
  let found: dcap.VerifiedReport
  try {
    found = new dcap.QuoteVerifier(root.raw).verify(quote, given, Math.floor(nowMs / 1000))
  } catch (error) {
    const reason = [error, (error as Error).cause]
      .flatMap((one) => (one === undefined ? [] : messageOf(one)))
      .join(': ')
    // oxlint-disable-next-line kairos/no-english-match -- the text is from dcap-qvl
    if (BELOW_EVERY_LEVEL.test(reason))
      throw invalidReport('is from an outdated platform, which reaches no level that Intel lists', UPDATE)
    // oxlint-disable-next-line kairos/no-english-match -- the text is from dcap-qvl
    if (REVOKED.test(reason)) throw invalidReport('rests on a platform or a certificate that Intel has revoked')
    throw unusable(reason.slice(0, 200))
  }
  const { status, advisory_ids: advisories } = found
  if (CURRENT.includes(status)) return { status, advisories }
  throw invalidReport(`is from an outdated platform (${[status, ...advisories].join(', ')})`, UPDATE)
}

function unusable(reason: string): CodedError {
  return invalidReport(
    `cannot be confirmed with this collateral: ${reason}`,
    'collateral lasts about a month and belongs to one kind of processor, so get it anew for this quote',
  )
}
