// Makes reports in the formats of SEV-SNP, SGX and TDX, under roots that exist only in the test.
// oxlint-disable-next-line import/no-unassigned-import
import 'reflect-metadata'
import * as x509 from '@peculiar/x509'
import { generateKeyPairSync, hash, KeyObject, sign, X509Certificate } from 'node:crypto'
import { QUOTING_ENCLAVES } from '../../node/extras/mesh/attest/reports.ts'

export const MEASUREMENT = '5a'.repeat(48)

/** Changes a part before it is signed. */
type Alter = (part: Buffer) => unknown

/** A root, and a processor that it has certified for a year. */
async function makeVendor(namedCurve: string, ofChip: x509.Extension[] = []) {
  const algorithm = { name: 'ECDSA', namedCurve, hash: 'SHA-256' }
  const pair = () => crypto.subtle.generateKey(algorithm, true, ['sign', 'verify'])
  const [root, chip] = [await pair(), await pair()]
  const certify = async (subject: string, { publicKey }: typeof root, isAuthority: boolean) => {
    const extensions = [new x509.BasicConstraintsExtension(isAuthority), ...(isAuthority ? [] : ofChip)]
    const terms = { subject, issuer: 'CN=root', publicKey, signingKey: root.privateKey, signingAlgorithm: algorithm }
    // libp2p's TLS replaces the library's default provider in a process that loads it.
    return (await x509.X509CertificateGenerator.create({ ...terms, extensions }, crypto)).toString('pem')
  }
  const signer = new X509Certificate(await certify('CN=chip', chip, false))
  async function listRevoked(serialNumbers: string[], nextUpdate: Date): Promise<string> {
    const entries = serialNumbers.map((serialNumber) => ({ serialNumber, reason: x509.X509CrlReason.keyCompromise }))
    const terms = { issuer: 'CN=root', signingKey: root.privateKey, signingAlgorithm: algorithm, entries, nextUpdate }
    return Buffer.from((await x509.X509CrlGenerator.create(terms, crypto)).rawData).toString('hex')
  }
  return { roots: await certify('CN=root', root, true), signer, key: KeyObject.from(chip.privateKey), listRevoked }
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

const FMSPC = '00906ed50000'
/** The security version of each part of the test's platform. */
export const LEVEL = 5

/** Intel's extension of a processor's certificate, with its family and its security versions. */
function platformExtension(): x509.Extension {
  const der = (tag: string, ...parts: string[]) =>
    tag + (parts.join('').length / 2).toString(16).padStart(2, '0') + parts.join('')
  const field = (below: string, value: string) => der('30', der('06', `2a864886f84d010d01${below}`), value)
  const levels = der('30', field('0211', der('02', `0${LEVEL}`)), field('0212', der('04', `0${LEVEL}`.repeat(16))))
  const value = der('30', field('02', levels), field('04', der('04', FMSPC)))
  return new x509.Extension('1.2.840.113741.1.13.1', false, Buffer.from(value, 'hex'))
}

/** @param levels - Intel's verdict on the platforms from each security version upwards, the highest first */
async function collateralOf(vendor, kind: 'SGX' | 'TDX', levels: [number, string][], isRevoked = false) {
  const { roots, signer, key, listRevoked } = vendor
  const nextUpdate = new Date(Date.now() + 30 * 86_400_000)
  const dates = { issueDate: new Date(0), nextUpdate }
  const zeros = (bytes: number) => '00'.repeat(bytes)
  const tcbLevels = levels.map(([svn, tcbStatus]) => {
    const parts = (each: number) => Array.from({ length: 16 }, () => ({ svn: each }))
    const tcb = { pcesvn: svn, sgxtcbcomponents: parts(svn), tdxtcbcomponents: parts(0) }
    return { tcb, tcbStatus, advisoryIDs: tcbStatus === 'UpToDate' ? [] : ['TEST-SA-1'] }
  })
  const tdxModule = { mrsigner: zeros(48), attributes: zeros(8), attributesMask: zeros(8) }
  const platform = JSON.stringify({ id: kind, version: 3, ...dates, fmspc: FMSPC, tcbLevels, tdxModule })
  const { signer: mrsigner, product: isvprodid } = QUOTING_ENCLAVES[kind]
  const masks = { miscselect: zeros(4), miscselectMask: zeros(4), attributes: zeros(16), attributesMask: zeros(16) }
  const current = [{ tcb: { isvsvn: 0 }, tcbStatus: 'UpToDate' }]
  const id = kind === 'SGX' ? 'QE' : 'TD_QE'
  const enclave = JSON.stringify({ id, version: 2, ...dates, ...masks, mrsigner, isvprodid, tcbLevels: current })
  const signed = (name: string, text: string) => ({
    [name]: text,
    [`${name}_signature`]: signature('sha256', Buffer.from(text), key).toString('hex'),
    [`${name}_issuer_chain`]: `${signer}${roots}`,
  })
  const list = await listRevoked(isRevoked ? [signer.serialNumber] : [], nextUpdate)
  const lists = { pck_crl_issuer_chain: roots, root_ca_crl: list, pck_crl: list }
  return { ...lists, ...signed('tcb_info', platform), ...signed('qe_identity', enclave) }
}

/** Quotes of version 3 are those of SGX. */
export async function makeIntel() {
  const vendor = await makeVendor('P-256', [platformExtension()])
  const { roots, signer, key } = vendor
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const point = publicKey.export({ type: 'spki', format: 'der' }).subarray(-64)
  const part = (type: number, bytes: Buffer) => Buffer.concat([little(type, 2), little(bytes.length, 4), bytes])
  function quote(version: 3 | 4 | 5, alter: { body?: Alter; enclave?: Alter } = {}): Buffer {
    const isSgx = version === 3
    const [body, enclave, extra] = [Buffer.alloc(isSgx ? 384 : 584), Buffer.alloc(384), Buffer.alloc(32, 1)]
    const quoting = QUOTING_ENCLAVES[isSgx ? 'SGX' : 'TDX']
    if (isSgx) body.write(MEASUREMENT, 64, 32, 'hex')
    else body.write(MEASUREMENT, 136, 'hex')
    // The attribute SEPT_VE_DISABLE.
    if (!isSgx) body.writeUInt32LE(1 << 28, 120)
    enclave.write(quoting.signer, 128, 'hex')
    enclave.writeUInt16LE(quoting.product, 256)
    enclave.write(hash('sha256', Buffer.concat([point, extra])), 320, 'hex')
    alter.body?.(body)
    alter.enclave?.(enclave)
    const header = Buffer.concat([little(version, 2), little(2, 2), little(isSgx ? 0 : 0x81, 4)], 48)
    const signed = Buffer.concat([header, version === 5 ? part(2, body) : body])
    const vouched = [
      enclave,
      signature('sha256', enclave, key),
      little(extra.length, 2),
      extra,
      part(5, Buffer.from(`${signer}${roots}`)),
    ]
    const proof = Buffer.concat([
      signature('sha256', signed, privateKey),
      point,
      ...(isSgx ? vouched : [part(6, Buffer.concat(vouched))]),
    ])
    return Buffer.concat([signed, little(proof.length, 4), proof])
  }
  return { roots, quote, collateral: collateralOf.bind(null, vendor) }
}
