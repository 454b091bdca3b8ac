import { expect } from 'chai'
import { rosterOf } from '../../../../consensus/chain/site-reports.ts'
import { sitesIn, summarise, summaryCodec } from '../../../../consensus/chain/summaries/summary.ts'
import { siteReport } from '../../../../node/mesh/chain/epochs/epoch-ports.ts'
import { reportIn } from '../../../../protocols/phase/index.ts'
import { sha256 } from '../../../../protocols/shared/sha256.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { keysOf, TestNode } from './mesh.ts'
import { OMEGA, SummaryCell } from './summary-cell.ts'

const T = [2 ** 29, 0] as const

describe('the summariser of a cell', () => {
  const sizes = (cell: SummaryCell) => cell.published.map(({ summary }) => summary.size)

  it('publishes one summary of all reports after one round trip', async () => {
    const cell = new SummaryCell(3, 5)
    for (const site of cell.sites) cell.report(site, T)
    await cell.run(900)
    expect(cell.published.map(({ summary, at, by }) => [summary.size, summary.sites, at, by])).to.deep.equal([
      [5, 5, 20, cell.members[0]],
    ])
  })

  it('lets the next member propose within half a second when the first one hangs', async () => {
    const cell = new SummaryCell(3, 5)
    cell.hung.add(cell.members[0]!)
    for (const site of cell.sites) cell.report(site, T)
    await cell.run(500)
    expect(cell.published.map(({ by }) => by)).to.deep.equal([cell.members[1]])
  })

  it('publishes nothing without a majority', async () => {
    const cell = new SummaryCell(3, 2)
    cell.hung.add(cell.members[1]!).add(cell.members[2]!)
    for (const site of cell.sites) cell.report(site, T)
    await cell.run(5000)
    expect(cell.published).to.deep.equal([])
  })

  it('passes on the reports that only the proposer has, and adds those that only another member has', async () => {
    const cell = new SummaryCell(3, 3)
    cell.report(cell.sites[0]!, T, [cell.members[0]!])
    cell.report(cell.sites[1]!, T)
    cell.report(cell.sites[2]!, T, [cell.members[2]!])
    await cell.run(950)
    expect([...new Set(sizes(cell))]).to.deep.equal([2, 3])
  })

  it('waits a second for a site that reported lately, and then counts it as silent', async () => {
    const cell = new SummaryCell(3, 2)
    for (const site of cell.sites) cell.report(site, T)
    await cell.run(100)
    cell.advance()
    cell.report(cell.sites[0]!, T)
    await cell.run(990)
    expect(sizes(cell)).to.deep.equal([2])
    await cell.run(100)
    expect(cell.published.at(-1)!.summary).to.include({ epoch: 2, size: 1, sites: 2 })
  })

  it('repeats the summary while its sites repeat their reports, and drops a site that stops', async () => {
    const cell = new SummaryCell(3, 2)
    cell.report(cell.sites[1]!, T)
    for (let second = 0; second < 5; second++) {
      cell.report(cell.sites[0]!, T)
      await cell.run(1000)
    }
    expect(sizes(cell)).to.deep.equal([2, 2, 2, 1, 1])
  })

  it('is not stopped by a site that gives each member another report', async () => {
    const cell = new SummaryCell(3, 2)
    cell.report(cell.sites[0]!, T)
    cell.members.forEach((member, at) => cell.report(cell.sites[1]!, [at, 0], [member], at + 1))
    await cell.run(100)
    expect(sitesIn(cell.published[0]!.summary).map(({ t }) => t)).to.deep.include(T)
  })

  it('gives no signature for a changed T, a shrunken roster, a stranger, a repeated or an old report', async () => {
    const cell = new SummaryCell(3, 2)
    const [liar] = cell.members
    const old = cell.report(cell.sites[1]!, T)
    cell.advance()
    const stranger = cell.report(new TestNode('a', 'stranger'), T)
    const real = cell.report(cell.sites[0]!, T)
    const opened = (bytes: Uint8Array) => siteReport(reportIn(bytes), bytes)!
    const signaturesFor = async (reports: ReturnType<typeof opened>[], sites = cell.sites) => {
      const summary = summarise({ mesh: cell.mesh.mesh, cell: 'a', roster: rosterOf(keysOf(sites)) }, reports)
      const hash = sha256(summaryCodec.encode({ ...summary, epoch: 2 }))
      cell.tell(liar!, { type: 'proposal', epoch: 2, hash, digests: reports.map(({ bytes }) => sha256(bytes)) })
      await cell.run(50)
      return cell.told.filter(({ message }) => message.type === 'share' && Buffer.compare(message.hash, hash) === 0)
        .length
    }
    expect(await signaturesFor([{ ...opened(real), t: [2 ** 30, 0] }])).to.equal(0)
    expect(await signaturesFor([opened(real)], [cell.sites[0]!])).to.equal(0)
    expect(await signaturesFor([opened(stranger)])).to.equal(0)
    expect(await signaturesFor([opened(real), opened(real)])).to.equal(0)
    expect(await signaturesFor([opened(old)])).to.equal(0)
    expect(await signaturesFor([opened(real)])).to.equal(2)
  })

  inFull.it(
    'still proves its fullest summary after a long epoch in which the sites fell silent one by one',
    async () => {
      const cell = new SummaryCell(3, 24)
      for (let left = cell.sites.length; left > 0; left--) {
        for (const site of cell.sites.slice(0, left)) cell.report(site, T)
        await cell.run(1000)
      }
      expect(new Set(sizes(cell)).size).to.be.above(20)
      cell.advance()
      cell.advance()
      for (const summariser of cell.summarisers.values())
        expect(summariser.reportsOf(cell.published[0]!.summary.root)).to.have.length(24)
    },
  )

  it('still proves a summary that it has signed when one member sends many other proposals', async () => {
    const cell = new SummaryCell(3, 24)
    const digests = cell.sites.map((site) => sha256(cell.report(site, T)))
    await cell.run(5)
    for (const digest of digests)
      cell.tell(cell.members[2]!, { type: 'proposal', epoch: 1, hash: digest, digests: [digest] })
    await cell.run(100)
    expect(cell.summarisers.get(cell.members[1]!)!.reportsOf(cell.published[0]!.summary.root)).to.have.length(24)
  })

  it('makes a summary that can be read with the most names and the majority of the largest cell', () => {
    const { mesh, sites } = new SummaryCell(1, 32)
    const members = mesh.newCell('b', 33)
    const reports = sites.map((site) => mesh.report(site, T, 1, 1, OMEGA))
    const summary = mesh.ports.openReport(mesh.summary('b', sites, reports, members), '')?.summary
    expect([summary?.names.length, summary?.signers.length]).to.deep.equal([32, 33])
  })
})
