import { expect } from 'chai'
import * as fc from 'fast-check'
import { inclusionCodec, inclusionOf, summaryWith } from '../../../../consensus/chain/inclusion.ts'
import { ReportPool, stateCodec, type ComplexQ30 } from '../../../../consensus/chain/index.ts'
import { agreementOf } from '../../../../consensus/chain/sites.ts'
import { sweptAgreement } from '../../../../consensus/chain/summaries/summary-count.ts'
import { openSummary, sealSummary, summariesIn, summaryCodec } from '../../../../consensus/chain/summaries/summary.ts'
import { reportIn } from '../../../../protocols/phase/index.ts'
import { sha256 } from '../../../../protocols/shared/sha256.ts'
import { rounds } from '../../../helpers/seeds.ts'
import { TestMesh, TestNode } from './mesh.ts'

const ONE = 2 ** 30
const SEED = 52
const polar = (size: number, angle: number): ComplexQ30 => [
  Math.trunc(size * Math.cos(angle) * ONE) + 0,
  Math.trunc(size * Math.sin(angle) * ONE) + 0,
]
const LOCKED = polar(0.99, 1)
const sitesOf = (count: number) => Array.from({ length: count }, (_, at) => new TestNode('a', `site-${at}`))

/** @returns the block that carries what the validators hold now */
function carrying(mesh: TestMesh, holds: (validator: TestNode) => Uint8Array[]) {
  mesh.advance({ holds })
  return mesh.advance()
}

describe('summaries by cell', () => {
  const lockedReports = (mesh: TestMesh, sites: TestNode[]) =>
    sites.map((site) => mesh.report(site, LOCKED, undefined, 1, 5))

  it('give the T and the decision of the single reports, and their median within 2⁻²⁰', async () => {
    const site = fc.record({
      size: fc.constantFrom(0.3, 0.98, 0.99, 0.995),
      angle: fc.double({ min: 0, max: 1, noNaN: true }),
      omega: fc.constantFrom(5, 5, 5, 7),
      isHeard: fc.constantFrom(true, true, true, false),
    })
    const [cells, weights] = [
      { a: 3, b: 2, c: 1 },
      { a: 2, b: 3 },
    ]
    const meshes = [new TestMesh(cells, weights, 2), new TestMesh(cells, weights, 3)] as const
    for (const scene of await fc.sample(fc.array(site, { minLength: 6, maxLength: 6 }), {
      seed: SEED,
      numRuns: rounds(12),
    })) {
      const reportsOf = (mesh: TestMesh, nodes: TestNode[]) =>
        nodes.flatMap((node) => {
          const { size, angle, omega, isHeard } = scene[mesh.nodes.indexOf(node)]!
          return isHeard ? [mesh.report(node, polar(size, angle), undefined, 1, omega)] : []
        })
      const [plain, summarised] = meshes
      const reports = reportsOf(plain, plain.nodes)
      const summaries = [...summarised.cells].flatMap(([cell, nodes]) => {
        const ofCell = reportsOf(summarised, nodes)
        return ofCell.length === 0 ? [] : [summarised.summary(cell, nodes, ofCell)]
      })
      const [expected, found] = [carrying(plain, () => reports).header, carrying(summarised, () => summaries).header]
      expect([found.t, found.decision]).to.deep.equal([expected.t, expected.decision])
      for (const part of [0, 1]) expect(found.median[part]).to.be.closeTo(expected.median[part]!, 2 ** 10)
    }
  })

  it('find the same heaviest group as the comparison of all pairs', async () => {
    const report = fc.record({ weight: fc.nat(9), size: fc.constantFrom(0, 0.5, 0.98, 1), turn: fc.nat(400) })
    const threshold = fc.constantFrom(0.1, 0.5, 0.7, 0.95).map((value) => Math.round(value * ONE))
    const property = fc.property(fc.array(report, { maxLength: 40, size: 'max' }), threshold, (some, limit) => {
      const reports = some.map(({ weight, size, turn }) => {
        const [re, im] = polar(size, turn / 50)
        return { weight, re, im }
      })
      const { agreeing, agreeingWeight } = sweptAgreement(reports, limit, 100)
      expect(agreeingWeight).to.equal(agreementOf(reports, limit, 100).agreeingWeight)
      expect(agreeing.reduce((sum, { weight }) => sum + weight, 0)).to.equal(agreeingWeight)
    })
    await fc.assert(property, { seed: SEED, numRuns: 300 })
  })

  it('give an operator its own weight however many sites it has, and count a silent site as zero', () => {
    const mesh = new TestMesh({ a: 1, b: 1 }, {}, 3)
    const sites = sitesOf(40)
    const all = mesh.summary('a', sites, lockedReports(mesh, sites))
    const { decision } = carrying(mesh, () => [all]).header
    expect(decision).to.include({ reportingWeight: decision.totalWeight / 2, collapsed: false })
    const half = mesh.summary('a', sites, lockedReports(mesh, sites.slice(20)))
    expect(carrying(mesh, () => [half]).header.decision.reportingWeight).to.equal(decision.totalWeight / 4)
  })

  it('are refused without a majority of their own cell, even if all validators name them', () => {
    for (const signers of [
      ['a', 1],
      ['b', 3],
    ] as const) {
      const mesh = new TestMesh({ a: 3, b: 3 }, {}, 3)
      const forged = mesh.summary(
        'a',
        mesh.cell('a'),
        lockedReports(mesh, mesh.cell('a')),
        mesh.cell(signers[0]).slice(0, signers[1]),
      )
      expect(new ReportPool(mesh.state, mesh.ports.openReport).put(forged)).to.equal('E_SUMMARY_SIGNERS')
      mesh.advance({
        extension: (_, honest) => ({
          ...honest,
          reports: [[mesh.state.validators.findIndex(({ key }) => mesh.node(key).cell === 'a'), sha256(forged)]],
        }),
      })
      expect(mesh.check(mesh.build().block)).to.equal('E_EPOCH_REPORT')
    }
  })

  it('are unreadable with more reports than sites, a T outside the unit disc or a wrong signature', () => {
    const mesh = new TestMesh({ a: 1 }, {}, 3)
    const sites = sitesOf(2)
    const {
      size: _size,
      signers: _signers,
      ...valid
    } = summariesIn(mesh.mesh, [mesh.summary('a', sites, lockedReports(mesh, sites))])[0]!
    const opens = (change: object, domain = 'kairos/bft/summary/1') => {
      const body = summaryCodec.encode({ ...valid, ...change })
      const envelope = sealSummary(body, [[mesh.nodes[0]!.key, mesh.nodes[0]!.sign(domain, body)]])
      return openSummary(mesh.mesh, envelope, mesh.ports.verify) !== undefined
    }
    const outside = { rhythms: [[5, new Uint8Array(16).fill(0x3f)]] }
    expect([opens({}), opens({ sites: 1 }), opens(outside), opens({}, 'other')]).to.deep.equal([
      true,
      false,
      false,
      false,
    ])
  })

  it('enter a block one for each cell, and validators prefer the fuller one', () => {
    const mesh = new TestMesh({ a: 1, b: 1, c: 1, d: 1 }, {}, 3)
    const sites = sitesOf(3)
    const both = () => [2, 3].map((size) => mesh.summary('a', sites, lockedReports(mesh, sites.slice(0, size))))
    const first = both()
    const inAnyOrder = carrying(mesh, ({ cell }) => (cell < 'c' ? first : first.toReversed()))
    expect(summariesIn(mesh.mesh, inAnyOrder.reports).map(({ size }) => size)).to.deep.equal([3])
    const second = both()
    expect(carrying(mesh, ({ cell }) => [second[cell < 'c' ? 0 : 1]!]).reports).to.have.length(1)
  })

  it('stay in the pool once a vote names them, also when a fuller one arrives', () => {
    const mesh = new TestMesh({ a: 1 }, {}, 3)
    const sites = sitesOf(3)
    const all = [1, 2, 3].map((size) => mesh.summary('a', sites, lockedReports(mesh, sites.slice(0, size))))
    const pool = new ReportPool(mesh.state, mesh.ports.openReport)
    pool.put(all[0]!)
    pool.extension(0)
    pool.put(all[1]!)
    pool.put(all[2]!)
    const held = () =>
      pool.read(
        1,
        all.map((bytes) => sha256(bytes)),
      )
    expect(held()).to.deep.equal([all[0], all[2]])
    pool.restore(all[1]!)
    expect(held()).to.deep.equal(all)
  })

  it('replace reports after a motion, without an epoch that counts nothing', () => {
    const mesh = new TestMesh({ a: 1 }, {}, 2)
    mesh.carry({ type: 'policy-set', policy: { summaries: true } })
    const kinds: unknown[] = []
    for (let epoch = 0; epoch < 4; epoch++) {
      const reports = lockedReports(mesh, mesh.nodes)
      const summary = mesh.summary('a', mesh.nodes, reports)
      const block = mesh.advance({ holds: () => [...reports, summary] })
      kinds.push([summariesIn(mesh.mesh, block.reports).length, block.header.decision.collapsed])
    }
    expect(kinds.slice(1)).to.deep.equal([
      [0, true],
      [1, true],
      [1, true],
    ])
    expect(stateCodec.decode(stateCodec.encode(mesh.state))).to.deep.equal(mesh.state)
  })

  it('prove each of their reports, and no other', () => {
    const mesh = new TestMesh({ a: 1 }, {}, 3)
    const sites = sitesOf(7)
    const reports = lockedReports(mesh, sites).sort((a, b) => Buffer.compare(reportIn(a).author, reportIn(b).author))
    const summaries = summariesIn(mesh.mesh, [mesh.summary('a', sites, reports)])
    for (const at of reports.keys()) {
      const proof = inclusionCodec.decode(inclusionCodec.encode(inclusionOf('a', reports, at)))
      expect(summaryWith(proof, summaries)).to.equal(summaries[0])
      expect(summaryWith({ ...proof, report: reports[(at + 1) % 7]! }, summaries)).to.equal(undefined)
    }
  })
})
