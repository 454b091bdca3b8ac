import { X509Certificate } from 'node:crypto'
import { expect } from 'chai'
import { verifyReport, type Trust } from '../../../../node/extras/mesh/attest/reports.ts'
import { makeSnp, makeIntel, MEASUREMENT } from '../../../helpers/confidential.ts'

describe('the report of a confidential machine', () => {
  const data = Buffer.alloc(64, 7)
  let snp: Awaited<ReturnType<typeof makeSnp>>
  let tdx: Awaited<ReturnType<typeof makeIntel>>
  before(async () => {
    snp = await makeSnp()
    tdx = await makeIntel()
  })
  const checking = (bytes: Buffer, roots: string, more: Partial<Trust> = {}) => {
    const trust = { roots: [new X509Certificate(roots)], others: [], table: snp.table, nowMs: Date.now(), ...more }
    return () => verifyReport(bytes, trust)
  }
  const flipped = (bytes: Buffer, at: number) => Buffer.from(bytes.with(at, bytes[at]! ^ 1))

  it('of SEV-SNP is verified with the host’s certificate, or with one that is given', () => {
    const expected = { kind: 'SEV-SNP', measurement: MEASUREMENT, data: data.toString('hex') }
    expect(checking(snp.report(data), snp.roots)()).to.include(expected)
    expect(checking(snp.report(data), snp.roots, { table: Buffer.of(), others: [snp.signer] })()).to.include(expected)
    expect(checking(snp.report(data), snp.roots, { table: Buffer.of() })).to.throw('lacks the certificate')
  })

  it('of TDX is verified in both versions', () => {
    for (const version of [4, 5] as const)
      expect(checking(tdx.quote(version), tdx.roots)()).to.include({ kind: 'TDX', measurement: MEASUREMENT })
  })

  it('of SGX is verified, unless it is altered, open to debugging or quoted by the enclave of TDX', () => {
    const quote = tdx.quote(3, { body: (body) => body.fill(7, 320).fill(9, 128, 160) })
    const expected = { measurement: MEASUREMENT.slice(0, 64), signer: '09'.repeat(32), data: data.toString('hex') }
    expect(checking(quote, tdx.roots)()).to.include({ kind: 'SGX', ...expected })
    for (const at of [10, 120, 440, 510, 600, 1020]) expect(checking(flipped(quote, at), tdx.roots)).to.throw()
    expect(checking(tdx.quote(3, { body: (body) => body.writeUInt8(2, 48) }), tdx.roots)).to.throw('may debug')
    expect(checking(tdx.quote(3, { enclave: (it) => it.writeUInt8(2, 256) }), tdx.roots)).to.throw('does not vouch')
  })

  it('is refused if it is altered or cut short', () => {
    expect(checking(flipped(snp.report(data), 0x90), snp.roots)).to.throw('wrong signature')
    for (const at of [200, 800]) expect(checking(flipped(tdx.quote(4), at), tdx.roots)).to.throw('wrong signature')
    expect(checking(flipped(tdx.quote(4), 710), tdx.roots)).to.throw('does not vouch')
    for (const length of [0, 700]) expect(checking(tdx.quote(4).subarray(0, length), tdx.roots)).to.throw('cut short')
  })

  it('is refused under other roots, also if it brings its own, and when they have expired', () => {
    expect(checking(snp.report(data), tdx.roots)).to.throw('roots do not certify')
    expect(checking(tdx.quote(4), snp.roots)).to.throw('roots do not certify')
    expect(checking(tdx.quote(4), tdx.roots, { nowMs: Date.now() + 400 * 86_400_000 })).to.throw('valid only')
  })

  it('is refused if the host may migrate the machine', () => {
    const withAgent = snp.report(data, (report) => report.writeUInt32LE(1 << 18, 8))
    expect(checking(withAgent, snp.roots)).to.throw('migration agent')
    const migratable = tdx.quote(5, { body: (body) => body.writeUInt32LE(1 << 29, 120) })
    expect(checking(migratable, tdx.roots)).to.throw('migration agent')
  })

  it('is refused if the host may debug the machine, or another enclave has quoted it', () => {
    const debuggable = snp.report(data, (report) => report.writeUInt32LE(1 << 19, 8))
    expect(checking(debuggable, snp.roots)).to.throw('may debug')
    expect(checking(tdx.quote(4, { body: (body) => body.writeUInt8(1, 120) }), tdx.roots)).to.throw('may debug')
    expect(checking(tdx.quote(4, { enclave: (it) => it.writeUInt8(0, 128) }), tdx.roots)).to.throw('does not vouch')
  })
})
