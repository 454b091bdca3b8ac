import { expect } from 'chai'
import { summaryWith } from '../../../../consensus/chain/inclusion.ts'
import { compareSiteReports, summariesIn } from '../../../../consensus/chain/summaries/summary.ts'
import { siteReport } from '../../../../node/mesh/chain/epochs/epoch-ports.ts'
import { Gaps } from '../../../../node/mesh/chain/gaps.ts'
import { ReportProofs } from '../../../../node/mesh/chain/reports/report-proofs.ts'
import { reportIn } from '../../../../protocols/phase/index.ts'
import { connect, startLibp2p } from '../../../helpers/network/libp2p-pair.ts'
import { MemorySublevel } from '../../../helpers/storage/memory-sublevel.ts'
import { TestMesh, TestNode } from '../../consensus/chain/mesh.ts'

describe('the reports that a cell of forty sites keeps', () => {
  const mesh = new TestMesh({ a: 1 }, {}, 3)
  const sites = Array.from({ length: 40 }, (_, at) => new TestNode('a', `site-${at}`))
  const gaps = new Gaps([{ after: 10, height: 1000 }])
  let proofs: ReportProofs

  /** Keeps an epoch in which all sites but the first have reported. */
  function keep(epoch: number) {
    const reports = sites.slice(1).map((site) => mesh.report(site, [1000, 0], epoch, 1, 5))
    const ordered = reports.map((bytes) => siteReport(reportIn(bytes), bytes)!).sort(compareSiteReports)
    proofs.keep(
      epoch,
      ordered.map(({ bytes }) => bytes),
    )
    return summariesIn(mesh.mesh, [mesh.summary('a', sites, reports)])
  }

  beforeEach(() => {
    const store = new MemorySublevel()
    const membership = { self: { cell: 'a' }, member: () => undefined }
    const network = { libp2p: { peerId: mesh.nodes[0]!.peerId } }
    proofs = new ReportProofs({
      store: () => store,
      membership,
      network,
      chain: { keep: 2, state: mesh.state, gaps },
    } as any)
  })

  it('prove the report of a site that the summary does not name, and no report of a silent site', async () => {
    const summaries = keep(1)
    const inclusion = (await proofs.find(summaries, sites[7]!.key))!
    expect(summaryWith(inclusion, summaries)).to.equal(summaries[0])
    expect(reportIn(inclusion.report).author).to.deep.equal(sites[7]!.key)
    expect(await proofs.find(summaries, sites[0]!.key)).to.equal(undefined)
  })

  it('confirm a report to a site that does not have the summary', async () => {
    const [member, site] = await Promise.all([startLibp2p(), startLibp2p()])
    const state = { ...mesh.state, operators: [{ cell: 'a', members: [member.peerId.publicKey!.raw] }] }
    const common = { store: () => new MemorySublevel(), membership: { self: { cell: 'a' }, member: () => ({}) } }
    const on = (libp2p: unknown) => new ReportProofs({ ...common, network: { libp2p }, chain: { state, gaps } } as any)
    try {
      proofs = on(member)
      await proofs.serve()
      await connect(site, member)
      keep(1)
      expect(await on(site).confirmed(1, sites[7]!.key)).to.include({ epoch: 1, omega: 5 })
      expect(await on(site).confirmed(1, sites[0]!.key)).to.equal(undefined)
      expect(await on(site).confirmed(2, sites[7]!.key)).to.equal(undefined)
    } finally {
      await Promise.all([member.stop(), site.stop()])
    }
  })

  it('outlast a recovery that skips many heights', async () => {
    const [before] = [10, 1000].map(keep)
    expect(await proofs.find(before!, sites[7]!.key)).to.have.property('cell', 'a')
  })

  it('are deleted for their size only when the stored bytes exceed the limit, also after a restart', async () => {
    const store = new MemorySublevel()
    const network = { libp2p: { unhandle() {} } }
    async function heightsAfter(...epochs: [number, number][]) {
      const one = new ReportProofs({ store: () => store, network, chain: { keep: 0, gaps } } as any, 1000)
      for (const [epoch, count] of epochs)
        one.keep(
          epoch,
          Array.from({ length: count }, () => new Uint8Array(98)),
        )
      await one.stop()
      return (await Array.fromAsync(store.keys())).filter((key) => key.length === 8).map((key) => key[7])
    }
    expect(await heightsAfter([1, 1], [2, 1], [3, 1], [4, 6], [4, 6])).to.deep.equal([1, 2, 3, 4])
    expect(await heightsAfter([5, 2])).to.deep.equal([3, 4, 5])
    expect(await heightsAfter([6, 2])).to.deep.equal([5, 6])
  })

  it('are deleted after their epoch', async () => {
    const [oldest, kept] = [1, 2, 3, 4].map(keep)
    expect(await proofs.find(kept!, sites[7]!.key)).to.have.property('cell', 'a')
    expect(await proofs.find(oldest!, sites[7]!.key).catch((error) => error.code)).to.equal('E_REPORT_NOT_KEPT')
  })
})
