import { X509Certificate } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { checkPlatform, collateralIn } from '../../../../node/extras/mesh/attest/collateral.ts'
import { LEVEL, makeIntel, makeSnp } from '../../../helpers/confidential.ts'
import { kairosHere } from '../../../helpers/here.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { temporaryDirectory } from '../../../helpers/node-directory.ts'

describe('Intel’s collateral', () => {
  let intel: Awaited<ReturnType<typeof makeIntel>>
  before(async () => (intel = await makeIntel()))
  const checking = (version, collateral, { roots = intel.roots, nowMs = Date.now() } = {}) =>
    checkPlatform.bind(null, intel.quote(version), collateral, { roots: [new X509Certificate(roots)], nowMs })
  const rated = (kind, status) =>
    intel.collateral(kind, [
      [LEVEL + 1, 'UpToDate'],
      [LEVEL, status],
    ])

  for (const [kind, version] of Object.entries({ SGX: 3, TDX: 4 }))
    inFull.it(`accepts a current platform of ${kind}, and refuses an outdated one`, async () => {
      expect(checking(version, await rated(kind, 'UpToDate'))()).to.eql({ status: 'UpToDate', advisories: [] })
      expect(checking(version, await rated(kind, 'OutOfDate'))).to.throw('outdated platform (OutOfDate, TEST-SA-1)')
      expect(checking(version, await intel.collateral(kind, [[LEVEL + 1, 'UpToDate']]))).to.throw('reaches no level')
    })

  it('refuses what Intel has revoked', async () => {
    expect(checking(3, await rated('SGX', 'Revoked'))).to.throw('Intel has revoked')
    expect(checking(3, await intel.collateral('SGX', [[LEVEL, 'UpToDate']], true))).to.throw('Intel has revoked')
  })

  it('counts for nothing if it is altered, expired, for another kind or under other roots', async () => {
    const given = await rated('SGX', 'OutOfDate')
    const improved = { ...given, tcb_info: given.tcb_info.replace('OutOfDate', 'UpToDate') }
    expect(checking(3, improved)).to.throw('Signature is invalid')
    expect(checking(3, given, { nowMs: Date.now() + 31 * 86_400_000 })).to.throw('expired')
    expect(checking(4, given)).to.throw('cannot be confirmed')
    expect(checking(3, given, { roots: (await makeSnp()).roots })).to.throw('roots do not certify')
    expect(() => collateralIn(Buffer.from('{}'), 'c.json')).to.throw('c.json cannot be read')
  })

  it('is read by `attest verify`, also as PowerShell saves it, and its advisories are shown', async () => {
    const { path, remove } = await temporaryDirectory()
    const [quote, roots, file] = ['quote', 'roots.pem', 'collateral.json'].map((name) => join(path, name))
    writeFileSync(quote, intel.quote(3))
    writeFileSync(roots, intel.roots)
    writeFileSync(file, `\ufeff${JSON.stringify(await rated('SGX', 'SWHardeningNeeded'))}`, 'utf16le')
    const ended = await kairosHere(['attest', 'verify', quote, '--roots', roots, '--collateral', file]).finally(remove)
    expect(ended.code, ended.stderr).to.equal(0)
    expect(ended.stdout).to.match(/SGX[^]*platform: +SWHardeningNeeded\nadvisories: +TEST-SA-1/)
  })
})
