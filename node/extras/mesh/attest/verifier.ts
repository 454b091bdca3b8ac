// Checks what a TPM says, without a TPM. The structures are those of the TPM 2.0 library specification (spec.md).
import {
  createCipheriv,
  createHmac,
  createPublicKey,
  hash,
  publicEncrypt,
  randomBytes,
  verify,
  X509Certificate,
  type KeyObject,
} from 'node:crypto'
import { refuse } from '../../../../protocols/admission/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Quote, TpmIdentity } from '../../../base/tpm/prover.ts'
import { certificatesIn } from './certificates.ts'
import { MAX_RECORD_CHARS } from './commands.ts'

/** A TPM2B_PUBLIC of a restricted ECDSA P-256 key that was made in the TPM and cannot leave it, up to its point. */
const SIGNER = /^00580023000b00050472000000100018000b000300100020(.{64})0020(.{64})$/
const GENERATED_QUOTE = 'ff5443478018'
const SHA256 = Buffer.of(0, 0x0b)
const CLOCK_AND_FIRMWARE_BYTES = 25
const PCR_BYTES = 32

export const digestOf = (content: string | Uint8Array): string => hash('sha256', content)

/** @returns the keys of the authorities that may certify a TPM, in base64 */
export function authoritiesIn(pem: string): string[] {
  const authorities = certificatesIn(pem, 'the roots').filter(({ ca }) => ca)
  const keys = new Set(
    authorities.map(({ publicKey }) => publicKey.export({ type: 'spki', format: 'der' }).toString('base64')),
  )
  if (keys.size > 0 && JSON.stringify([...keys]).length < MAX_RECORD_CHARS - 100) return [...keys].toSorted()
  throw new CodedError(
    'E_INVALID_INPUT',
    `the roots have ${keys.size === 0 ? 'no' : 'too many'} certificate authorities`,
    {
      hint: 'give the certificates of up to 64 authorities that sign the endorsement keys of your TPMs',
    },
  )
}

/**
 * Encrypts a secret so that only a TPM with this certificate and this attestation key can read it (TPM2_MakeCredential).
 *
 * @throws {CodedError} E_TPM_UNTRUSTED
 */
export function challengeFor(
  { certificate, key }: TpmIdentity,
  authorities: readonly string[],
  secret: Buffer,
): Buffer {
  const endorsement = endorsementKey(certificate, authorities)
  if (!SIGNER.test(key.toHex())) throw refuse('E_TPM_UNTRUSTED', 'its attestation key is not restricted to the TPM')
  const name = Buffer.concat([SHA256, hash('sha256', key.subarray(2), 'buffer')])
  const seed = randomBytes(32)
  const cipher = createCipheriv('aes-128-cfb', derive(seed, 'STORAGE', name, 128), Buffer.alloc(16))
  const hidden = Buffer.concat([cipher.update(sized(secret)), cipher.final()])
  const mac = createHmac('sha256', derive(seed, 'INTEGRITY', Buffer.of(), 256))
    .update(hidden)
    .update(name)
    .digest()
  const wrapped = publicEncrypt({ key: endorsement, oaepHash: 'sha256', oaepLabel: Buffer.from('IDENTITY\0') }, seed)
  return Buffer.concat([sized(Buffer.concat([sized(mac), hidden])), sized(wrapped)])
}

/**
 * @param expected - the digest of the enrolled key, the data that makes the quote fresh, and the PCRs in ascending order
 * @returns the measurements by PCR
 * @throws {CodedError} E_ATTEST_INVALID
 */
export function checkQuote(
  quote: Quote,
  expected: { key: string; data: Buffer; pcrs: readonly number[] },
): Record<string, string> {
  if (digestOf(quote.key) !== expected.key)
    throw invalid(
      'comes from a different TPM than the enrolled one',
      'if you have replaced or cleared the TPM, add --accept --roots FILE; otherwise the node’s key was copied',
    )
  const [message, values] = [Buffer.from(quote.message), Buffer.from(quote.values)]
  if (!verify('sha256', message, signerOf(quote.key), quote.signature)) throw invalid('has a wrong signature')
  if (message.toString('hex', 0, 6) !== GENERATED_QUOTE) throw invalid('was not made by the TPM')
  const afterName = message.subarray(8 + message.readUInt16BE(6))
  const data = sized(expected.data)
  if (!afterName.subarray(0, data.length).equals(data)) throw invalid('is a replay, or was made for another node')
  const selection = Buffer.alloc(3)
  for (const pcr of expected.pcrs) selection[pcr >> 3]! |= 1 << (pcr & 7)
  const measured = [Buffer.of(0, 0, 0, 1), SHA256, Buffer.of(3), selection, sized(hash('sha256', values, 'buffer'))]
  const isQuoted = afterName.subarray(data.length + CLOCK_AND_FIRMWARE_BYTES).equals(Buffer.concat(measured))
  if (!isQuoted || values.length !== expected.pcrs.length * PCR_BYTES)
    throw invalid('does not cover the measurements that came with it', 'try again, in case a PCR has just changed')
  return Object.fromEntries(
    expected.pcrs.map((pcr, at) => [pcr, values.toString('hex', at * PCR_BYTES, (at + 1) * PCR_BYTES)]),
  )
}

function invalid(what: string, hint = 'do not trust the node until you have examined its machine'): CodedError {
  return new CodedError('E_ATTEST_INVALID', `the quote ${what}`, { hint })
}

function endorsementKey(der: Uint8Array, authorities: readonly string[]): KeyObject {
  let certificate: X509Certificate
  try {
    certificate = new X509Certificate(der)
  } catch {
    throw refuse('E_TPM_UNTRUSTED', 'its certificate cannot be read')
  }
  const isSigner = (key: string) =>
    certificate.verify(createPublicKey({ key: Buffer.from(key, 'base64'), format: 'der', type: 'spki' }))
  if (!authorities.some(isSigner))
    throw refuse('E_TPM_UNTRUSTED', `the roots lack ${JSON.stringify(certificate.issuer?.slice(0, 200))}`)
  const { publicKey, ca } = certificate
  if (ca || publicKey.asymmetricKeyType !== 'rsa' || publicKey.asymmetricKeyDetails?.modulusLength !== 2048)
    throw refuse('E_TPM_UNTRUSTED', 'its certificate is not that of an RSA 2048 endorsement key')
  return publicKey
}

function signerOf(key: Uint8Array): KeyObject {
  const point = SIGNER.exec(key.toHex())!.slice(1)
  const [x = '', y = ''] = point.map((hex) => Buffer.from(hex, 'hex').toString('base64url'))
  return createPublicKey({ format: 'jwk', key: { kty: 'EC', crv: 'P-256', x, y } })
}

/** KDFa, for at most one block. */
function derive(seed: Buffer, label: string, context: Buffer, bits: 128 | 256): Buffer {
  const input = [Buffer.of(0, 0, 0, 1), Buffer.from(`${label}\0`), context, Buffer.of(0, 0, bits >> 8, bits & 0xff)]
  return createHmac('sha256', seed)
    .update(Buffer.concat(input))
    .digest()
    .subarray(0, bits / 8)
}

/** A TPM2B. */
function sized(bytes: Uint8Array): Buffer {
  return Buffer.concat([Buffer.of(bytes.length >> 8, bytes.length & 0xff), bytes])
}
