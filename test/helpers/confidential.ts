// Makes reports in the formats of SEV-SNP and TDX, under roots that exist only in the test.
// oxlint-disable-next-line import/no-unassigned-import
import 'reflect-metadata'
import * as x509 from '@peculiar/x509'
import { generateKeyPairSync, hash, KeyObject, sign, X509Certificate } from 'node:crypto'
import { QUOTING_ENCLAVE } from '../../node/mesh/attest/reports.ts'

export const MEASUREMENT = '5a'.repeat(48)

/** Changes a part before it is signed. */
type Alter = (part: Buffer) => unknown

/** A root, and a processor that it has certified for a year. */
async function makeVendor(namedCurve: string) {
  const algorithm = { name: 'ECDSA', namedCurve, hash: 'SHA-256' }
  const pair = () => crypto.subtle.generateKey(algorithm, true, ['sign', 'verify'])
  const [root, chip] = [await pair(), await pair()]
  const certify = async (subject: string, { publicKey }: typeof root, isAuthority: boolean) => {
    const extensions = [new x509.BasicConstraintsExtension(isAuthority)]
    const terms = { subject, issuer: 'CN=root', publicKey, signingKey: root.privateKey, signingAlgorithm: algorithm }
    // libp2p's TLS replaces the library's default provider in a process that loads it.
    return (await x509.X509CertificateGenerator.create({ ...terms, extensions }, crypto)).toString('pem')
  }
  const signer = new X509Certificate(await certify('CN=chip', chip, false))
  return { roots: await certify('CN=root', root, true), signer, key: KeyObject.from(chip.privateKey) }
}

const signature = (digest: string, bytes: Buffer, key: KeyObject) =>
  sign(digest, bytes, { key, dsaEncoding: 'ieee-p1363' })

function little(value: number, bytes: number): Buffer {
  const written = Buffer.alloc(bytes)
  written.writeUIntLE(value, 0, bytes)
  return written
}

export async function makeSnp() {
  const { roots, signer, key } = await makeVendor('P-384')
  const table = Buffer.concat([
    Buffer.alloc(16, 1),
    little(48, 4),
    little(signer.raw.length, 4),
    Buffer.alloc(24),
    signer.raw,
  ])
  function report(data: Buffer, alter?: Alter): Buffer {
    const bytes = Buffer.alloc(1184)
    bytes.writeUInt32LE(2)
    bytes.set(data, 0x50)
    bytes.write(MEASUREMENT, 0x90, 'hex')
    alter?.(bytes)
    const signed = signature('sha384', bytes.subarray(0, 0x2a0), key)
    bytes.set(signed.subarray(0, 48).toReversed(), 0x2a0)
    bytes.set(signed.subarray(48).toReversed(), 0x2e8)
    return bytes
  }
  return { roots, signer, table, report }
}

export async function makeTdx() {
  const { roots, signer, key } = await makeVendor('P-256')
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const point = publicKey.export({ type: 'spki', format: 'der' }).subarray(-64)
  const part = (type: number, bytes: Buffer) => Buffer.concat([little(type, 2), little(bytes.length, 4), bytes])
  function quote(version: 4 | 5, alter: { body?: Alter; enclave?: Alter } = {}): Buffer {
    const [body, enclave] = [Buffer.alloc(584), Buffer.alloc(384)]
    body.write(MEASUREMENT, 136, 'hex')
    enclave.write(QUOTING_ENCLAVE.signer, 128, 'hex')
    enclave.writeUInt16LE(QUOTING_ENCLAVE.product, 256)
    enclave.write(hash('sha256', point), 320, 'hex')
    alter.body?.(body)
    alter.enclave?.(enclave)
    const header = Buffer.concat([little(version, 2), little(2, 2), little(0x81, 4)], 48)
    const signed = Buffer.concat([header, version === 4 ? body : part(2, body)])
    const vouched = [
      enclave,
      signature('sha256', enclave, key),
      little(0, 2),
      part(5, Buffer.from(`${signer}${roots}`)),
    ]
    const proof = Buffer.concat([signature('sha256', signed, privateKey), point, part(6, Buffer.concat(vouched))])
    return Buffer.concat([signed, little(proof.length, 4), proof])
  }
  return { roots, quote }
}
