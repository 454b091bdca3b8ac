// The library needs this polyfill before it loads.
// oxlint-disable-next-line import/no-unassigned-import
import 'reflect-metadata'
import * as x509 from '@peculiar/x509'
import { hash, KeyObject, webcrypto } from 'node:crypto'
import { isIP } from 'node:net'
import type { Identity } from '../../../../base/http/certificate-files.ts'

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }
/** The extension acmeIdentifier (RFC 8737 §3). */
const ACME_IDENTIFIER = '1.3.6.1.5.5.7.1.31'
const crypto = webcrypto as unknown as NonNullable<Parameters<typeof x509.X509CertificateGenerator.create>[1]>

export const typeOf = (host: string): 'dns' | 'ip' => (isIP(host) === 0 ? 'dns' : 'ip')

async function prepare(hosts: readonly string[]) {
  const keys = await crypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify'])
  const key = KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' }).toString()
  const names = new x509.SubjectAlternativeNameExtension(hosts.map((value) => ({ type: typeOf(value), value })))
  return { key, names, signer: { keys, signingAlgorithm: ALGORITHM } }
}

/** Makes a new key, and the request to certify it in base64url. */
export async function createRequest(hosts: readonly string[]): Promise<{ key: string; csr: string }> {
  const { key, names, signer } = await prepare(hosts)
  const request = await x509.Pkcs10CertificateRequestGenerator.create({ ...signer, extensions: [names] }, crypto)
  return { key, csr: Buffer.from(request.rawData).toString('base64url') }
}

/** Makes the certificate that answers a TLS-ALPN-01 challenge. */
export async function createProof(host: string, keyAuthorization: string): Promise<Identity> {
  const { key, names, signer } = await prepare([host])
  // The value is a DER octet string of 32 bytes.
  const digest = new Uint8Array([4, 32, ...hash('sha256', keyAuthorization, 'buffer')])
  const extensions = [names, new x509.Extension(ACME_IDENTIFIER, true, digest)]
  const proof = await x509.X509CertificateGenerator.createSelfSigned({ ...signer, name: 'CN=ACME', extensions }, crypto)
  return { cert: proof.toString('pem'), key }
}

/** Returns the name of a certificate in requests for renewal information (RFC 9773 §4.1). */
export function renewalIdOf(chain: string): string | undefined {
  const leaf = new x509.X509Certificate(x509.PemConverter.decodeFirst(chain))
  const issuer = leaf.getExtension(x509.AuthorityKeyIdentifierExtension)?.keyId
  // DER puts a zero before a positive number whose highest bit is set.
  const serial = leaf.serialNumber.replace(/^(?=[89a-f])/i, '00')
  return issuer && [issuer, serial].map((hex) => Buffer.from(hex, 'hex').toString('base64url')).join('.')
}
