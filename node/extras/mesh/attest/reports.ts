// Verifies the attestation reports of AMD SEV-SNP, and the quotes of Intel SGX (version 3) and TDX (versions 4 and 5).
import { createPublicKey, hash, verify, X509Certificate, type KeyObject } from 'node:crypto'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { certificatesIn } from './certificates.ts'

const SNP = { bytes: 1184, policy: 0x08, debugBit: 1 << 19, data: 0x50, measurement: 0x90, signature: 0x2a0 }
const [QUOTE_HEADER_BYTES, SGX_TYPE] = [48, 0]
const TDX = { type: 0x81, bodyBytes: 584, attributes: 120, measurement: 136, registers: 328, data: 520 }
/** The host chooses whether a machine can migrate, and with it an agent that gets the machine's memory. */
const MIGRATION_BITS = { snp: 1 << 18, tdx: 1 << 29 }
const ENCLAVE = { bytes: 384, attributes: 48, debugBit: 2, measurement: 64, signer: 128, product: 256, data: 320 }
/** Other enclaves can get a signature of the processor too, so a quote counts only if Intel's own has made it. */
export const QUOTING_ENCLAVES = {
  SGX: { signer: '8c4f5775d796503e96137f77c68a829a0056ac8ded70140b081b094490c57bff', product: 1 },
  TDX: { signer: 'dc9e2a7c6f948f17474e34a7fc43ed030f7c1563f1babddf6340c82e0e54a8c5', product: 2 },
}
const TABLE_ROW_BYTES = 24
const MAX_CERTIFICATES = 8

export interface Trust {
  roots: readonly X509Certificate[]
  /** Further certificates, which count only if they lead to a root. */
  others: readonly X509Certificate[]
  /** The table of certificates that the host of an SEV-SNP machine may add. */
  table: Buffer
  nowMs: number
}

/** The values are in hex. */
export interface Report {
  kind: 'SEV-SNP' | 'SGX' | 'TDX'
  measurement: string
  /** The hash of the key with which an SGX enclave's author has signed it. */
  signer?: string
  /** What a TDX machine has measured since its launch. */
  registers: string[]
  /** The 64 bytes that the machine asked to have signed. */
  data: string
}

/** @throws {CodedError} E_ATTEST_INVALID */
export function verifyReport(bytes: Buffer, trust: Trust): Report {
  try {
    if (bytes.length === SNP.bytes) return verifySnp(bytes, trust)
    if ([4, 5].includes(bytes.readUInt16LE(0)) && bytes.readUInt32LE(4) === TDX.type) return verifyTdx(bytes, trust)
    if (bytes.readUInt16LE(0) === 3 && bytes.readUInt32LE(4) === SGX_TYPE) return verifySgx(bytes, trust)
  } catch (error) {
    if (error instanceof CodedError && error.code === 'E_ATTEST_INVALID') throw error
    throw invalidReport('is cut short or damaged')
  }
  throw invalidReport('is not an SEV-SNP report, a TDX quote or an SGX quote of version 3')
}

export function invalidReport(what: string, hint = 'do not trust the machine on the basis of this report'): CodedError {
  return new CodedError('E_ATTEST_INVALID', `the report ${what}`, { hint })
}

function verifySnp(report: Buffer, trust: Trust): Report {
  const half = (at: number) => Buffer.from(report.subarray(at, at + 48).toReversed())
  const signature = Buffer.concat([half(SNP.signature), half(SNP.signature + 72)])
  requireSigned('sha384', report.subarray(0, SNP.signature), signature, certificatesOfTable(trust.table), trust)
  if ((report.readUInt32LE(SNP.policy) & SNP.debugBit) !== 0) throw debuggable()
  if ((report.readUInt32LE(SNP.policy) & MIGRATION_BITS.snp) !== 0) throw migratable()
  const [measurement, data] = [hexAt(report, SNP.measurement, 48), hexAt(report, SNP.data, 64)]
  return { kind: 'SEV-SNP', measurement, registers: [], data }
}

function verifySgx(quote: Buffer, trust: Trust): Report {
  const body = signedBody(quote, 'SGX', trust)
  if ((body[ENCLAVE.attributes]! & ENCLAVE.debugBit) !== 0) throw debuggable()
  const [measurement, signer] = [hexAt(body, ENCLAVE.measurement, 32), hexAt(body, ENCLAVE.signer, 32)]
  return { kind: 'SGX', measurement, signer, registers: [], data: hexAt(body, ENCLAVE.data, 64) }
}

function verifyTdx(quote: Buffer, trust: Trust): Report {
  const body = signedBody(quote, 'TDX', trust)
  // Each of these eight bits lets the host look inside.
  if (body[TDX.attributes] !== 0) throw debuggable()
  if ((body.readUInt32LE(TDX.attributes) & MIGRATION_BITS.tdx) !== 0) throw migratable()
  const registers = [0, 1, 2, 3].map((number) => hexAt(body, TDX.registers + 48 * number, 48))
  return { kind: 'TDX', measurement: hexAt(body, TDX.measurement, 48), registers, data: hexAt(body, TDX.data, 64) }
}

/** Returns the body of one of Intel's quotes, after checking the signatures from it up to the roots. */
function signedBody(quote: Buffer, kind: keyof typeof QUOTING_ENCLAVES, trust: Trust): Buffer {
  let at = QUOTE_HEADER_BYTES
  const take = (length: number): Buffer => {
    if (at + length > quote.length) throw new RangeError('the quote ends early')
    return quote.subarray(at, (at += length))
  }
  // Version 5 puts the type and the size of the body before it. Each part after the body has such a prefix too.
  const body = take(
    kind === 'SGX' ? ENCLAVE.bytes : quote.readUInt16LE(0) === 4 ? TDX.bodyBytes : take(6).readUInt32LE(2),
  )
  const signed = quote.subarray(0, at)
  const [, signature, point] = [take(4), take(64), take(64), take(kind === 'SGX' ? 0 : 6)]
  const [enclave, enclaveSignature] = [take(ENCLAVE.bytes), take(64)]
  const extra = take(take(2).readUInt16LE())
  const chain = certificatesIn(take(take(6).readUInt32LE(2)), 'the quote')

  requireSigned('sha256', enclave, enclaveSignature, chain, trust)
  const isIntels =
    hexAt(enclave, ENCLAVE.signer, 32) === QUOTING_ENCLAVES[kind].signer &&
    enclave.readUInt16LE(ENCLAVE.product) === QUOTING_ENCLAVES[kind].product &&
    (enclave[ENCLAVE.attributes]! & ENCLAVE.debugBit) === 0
  if (!isIntels || hexAt(enclave, ENCLAVE.data, 32) !== hash('sha256', Buffer.concat([point, extra])))
    throw invalidReport('has a key that Intel’s quoting enclave does not vouch for')
  const [x, y] = [point.toString('base64url', 0, 32), point.toString('base64url', 32)]
  const key = createPublicKey({ format: 'jwk', key: { kty: 'EC', crv: 'P-256', x, y } })
  if (!isSigned('sha256', signed, signature, key)) throw invalidReport('has a wrong signature')
  return body
}

function requireSigned(digest: string, signed: Buffer, signature: Buffer, own: X509Certificate[], trust: Trust): void {
  const known = [...own.slice(0, MAX_CERTIFICATES), ...trust.others]
  const signer = known.find(({ ca, publicKey }) => !ca && isSigned(digest, signed, signature, publicKey))
  if (signer === undefined)
    throw invalidReport(
      'has a wrong signature, or lacks the certificate of its processor',
      'for SEV-SNP, get the VCEK from AMD and add --certificate FILE',
    )
  let link: X509Certificate | undefined = signer
  for (let depth = 0; link !== undefined && depth < MAX_CERTIFICATES; depth++) {
    const below: X509Certificate = link
    if (trust.nowMs < Date.parse(below.validFrom) || trust.nowMs > Date.parse(below.validTo))
      throw invalidReport(`rests on a certificate that is valid only from ${below.validFrom} to ${below.validTo}`)
    if (trust.roots.includes(below)) return
    link = [...trust.roots, ...known].find((above) => above !== below && above.ca && below.verify(above.publicKey))
  }
  throw invalidReport('is signed by a processor that the roots do not certify')
}

function isSigned(digest: string, signed: Buffer, signature: Buffer, key: KeyObject): boolean {
  return key.asymmetricKeyType === 'ec' && verify(digest, signed, { key, dsaEncoding: 'ieee-p1363' }, signature)
}

/** A row has a GUID, an offset and a length, and a row of zeros ends the table. Not every entry is a certificate. */
function certificatesOfTable(table: Buffer): X509Certificate[] {
  const found: X509Certificate[] = []
  for (let row = 0; row + TABLE_ROW_BYTES <= table.length; row += TABLE_ROW_BYTES) {
    const [offset, length] = [table.readUInt32LE(row + 16), table.readUInt32LE(row + 20)]
    if (length === 0) break
    try {
      found.push(new X509Certificate(table.subarray(offset, offset + length)))
    } catch {
      continue
    }
  }
  return found
}

const hexAt = (bytes: Buffer, at: number, length: number): string => bytes.toString('hex', at, at + length)
const debuggable = (): CodedError => invalidReport('is from a machine that its host may debug')
const migratable = (): CodedError => invalidReport('is from a machine whose memory a migration agent may export')
