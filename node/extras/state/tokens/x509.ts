// The library needs this polyfill before it loads.
// oxlint-disable-next-line import/no-unassigned-import
import 'reflect-metadata'
import * as x509 from '@peculiar/x509'
import { KeyObject, webcrypto } from 'node:crypto'
import { isIP } from 'node:net'

/** Every TLS client supports this curve. */
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }
/** Certificates are backdated, so that a machine whose clock is behind accepts them. */
const BACKDATED_MS = 86_400_000
const crypto = webcrypto as unknown as NonNullable<Parameters<typeof x509.X509CertificateGenerator.create>[1]>

/** A certificate and its private key, both in PEM. */
export interface Identity {
  cert: string
  key: string
}

interface Validity {
  now: number
  expires: number
}

export function createAuthority(name: string, validity: Validity): Promise<Identity> {
  return create(undefined, [{ CN: [name] }], validity, [
    new x509.BasicConstraintsExtension(true, 0, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign, true),
  ])
}

/** The common name is the token's subject, and the organisational unit is its id. */
export function certifyClient(authority: Identity, subject: string, id: string, validity: Validity): Promise<Identity> {
  return create(authority, [{ OU: [id] }, { CN: [subject] }], validity, leafFor(x509.ExtendedKeyUsage.clientAuth))
}

/** @param hosts - names and IP addresses */
export function certifyServer(authority: Identity, hosts: readonly string[], validity: Validity): Promise<Identity> {
  const names = hosts.map((value): x509.JsonGeneralName => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value }))
  return create(authority, [{ CN: ['Kairos node'] }], validity, [
    ...leafFor(x509.ExtendedKeyUsage.serverAuth),
    new x509.SubjectAlternativeNameExtension(names),
  ])
}

function leafFor(usage: x509.ExtendedKeyUsage): x509.Extension[] {
  return [
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
    new x509.ExtendedKeyUsageExtension([usage]),
  ]
}

function signingKeyOf({ key }: Identity) {
  return crypto.subtle.importKey('pkcs8', x509.PemConverter.decodeFirst(key), ALGORITHM, false, ['sign'])
}

/** @param issuer - undefined for a certificate that signs itself */
async function create(
  issuer: Identity | undefined,
  subject: x509.JsonName,
  { now, expires }: Validity,
  extensions: x509.Extension[],
): Promise<Identity> {
  const { publicKey, privateKey } = await crypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify'])
  const parent = issuer && new x509.X509Certificate(issuer.cert)
  // Python's strict verification requires both identifiers.
  const identifiers = await Promise.all([
    x509.SubjectKeyIdentifierExtension.create(publicKey, false, crypto),
    x509.AuthorityKeyIdentifierExtension.create(parent?.publicKey ?? publicKey, false, crypto),
  ])
  const certificate = await x509.X509CertificateGenerator.create(
    {
      subject,
      issuer: parent?.subjectName ?? subject,
      notBefore: new Date(Math.max(0, now - BACKDATED_MS)),
      notAfter: new Date(expires),
      publicKey,
      signingKey: issuer ? await signingKeyOf(issuer) : privateKey,
      signingAlgorithm: ALGORITHM,
      extensions: [...extensions, ...identifiers],
    },
    crypto,
  )
  const key = KeyObject.from(privateKey).export({ type: 'pkcs8', format: 'pem' }).toString()
  return { cert: `${certificate.toString('pem')}\n`, key }
}
