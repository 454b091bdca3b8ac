import { expect } from 'chai'
import { MAX_CELL_SITES } from '../../../../consensus/chain/limits.ts'
import { summariesIn } from '../../../../consensus/chain/summaries/summary.ts'
import type { ComplexQ30 } from '../../../../consensus/chain/types.ts'
import { hex } from '../../../../consensus/chain/index.ts'
import { CellRoster } from '../../../../node/sensing/coherence/summaries/roster.ts'
import { globalText } from '../../../../node/sensing/coherence/text.ts'
import { SummaryView } from '../../../../node/sensing/coherence/summaries/view.ts'
import { TestMesh, TestNode } from '../../consensus/chain/mesh.ts'
import { inFull } from '../../../helpers/in-full.ts'

const ONE = 2 ** 30
const LOCKED: ComplexQ30 = [Math.round(0.99 * ONE), 0]
const OPPOSED: ComplexQ30 = [-LOCKED[0], 0]
const sitesOf = (count: number) => Array.from({ length: count }, (_, at) => new TestNode('a', `site-${at}`))

describe('the roster of a cell', () => {
  const [member, honest, stolen, stranger] = sitesOf(4) as [TestNode, TestNode, TestNode, TestNode]
  let listed: string[]
  let now: number
  let roster: CellRoster
  const sites = () => {
    roster.refresh()
    return [member, honest, stolen, stranger].filter(({ key }) => roster.roster?.keys.has(hex(key)))
  }

  beforeEach(() => {
    ;[listed, now] = [[], 0]
    const isOfCell = (peerId: string) => peerId !== stranger.peerId
    roster = new CellRoster({ listed: () => listed, members: () => [member.peerId], isOfCell, now: () => now })
  })

  it('has the members until the list has a site', () => {
    expect(sites()).to.deep.equal([member])
    listed = [honest.peerId]
    expect(sites()).to.deep.equal([honest])
  })

  it('keeps a site that reports when a member takes it off the list, and asks to list it again', () => {
    listed = [stolen.peerId]
    roster.hear(honest.peerId, 3000)
    expect(sites()).to.deep.equal([honest, stolen])
    expect(roster.unlisted).to.deep.equal([honest.peerId])
    now = 3001
    expect(roster.roster!.keys.size).to.equal(1)
  })

  inFull.it('keeps a site that reports when a member fills the list with keys that have no certificate', () => {
    const invented = Array.from({ length: MAX_CELL_SITES }, (_, at) => new TestNode('a', `invented-${at}`).peerId)
    const isOfCell = (peerId: string) => peerId === honest.peerId
    roster = new CellRoster({ listed: () => invented, members: () => [], isOfCell, now: () => now })
    expect(sites()).to.deep.equal([])
    expect(roster.hear(honest.peerId, 3000)).to.equal(true)
    expect(sites()).to.deep.equal([honest])
    expect(roster.roster!.keys.size).to.equal(MAX_CELL_SITES)
  })

  it('keeps a silent site that is listed, and takes no node of another cell and no malformed id', () => {
    listed = [honest.peerId, 'QmYyQSo1c1Ym7orWxLYvCrM2EmxFTANf8wXmmE7DWjhx5N']
    roster.hear(stranger.peerId, 3000)
    expect(sites()).to.deep.equal([honest])
    expect(roster.roster!.keys.size).to.equal(1)
  })
})

describe('the live value from summaries', () => {
  const mesh = new TestMesh({ a: 1, b: 1 }, {}, 3)
  const sites = sitesOf(40)
  const [lone] = mesh.cell('b') as [TestNode]
  const reports = sites.slice(1).map((site, at) => mesh.report(site, at < 2 ? OPPOSED : LOCKED, 1, 1, 5))
  const envelopes = [mesh.summary('a', sites, reports), mesh.summary('b', [lone], [mesh.report(lone, LOCKED, 1, 1, 5)])]
  mesh.advance({ holds: () => envelopes })
  const { header } = mesh.advance()
  let now: number
  let view: SummaryView

  beforeEach(() => {
    now = 0
    view = new SummaryView({ chain: () => mesh.state, member: () => undefined, stalePeriods: 3, now: () => now })
  })

  it('is that of the chain, and counts the dissenters of a cell that is too large to name them', () => {
    for (const summary of summariesIn(mesh.mesh, envelopes)) view.put(summary)
    const { t, collapsed, dissenters } = view.global()
    expect([t, collapsed]).to.deep.equal([header.t.map((part) => part / ONE), header.decision.collapsed])
    expect(dissenters).to.deep.equal(['2 of the cell a'])
    expect(view.cells()[0]).to.include({ cell: 'a', sites: 40, reports: 39, dissenting: 2 })
    expect([...view.sites]).to.deep.equal([[lone.peerId, { weight: 1, dissents: false }]])
    expect([view.unnamedWeight('a', 5), view.unnamedWeight('a', 7)]).to.deep.equal([1 / 40, 0])
    now = 60_000
    expect(view.global()).to.include({ weightReporting: 0, collapsed: false })
  })

  for (const isMet of [true, false])
    it(`takes no name of another cell's ${isMet ? 'certified site' : 'member on the chain'} from a summary`, () => {
      const member = (peerId: string) => (isMet && peerId === lone.peerId ? { name: 'lone', cell: 'b' } : undefined)
      view = new SummaryView({ chain: () => mesh.state, member, stalePeriods: 3, now: () => now })
      const [own] = sites as [TestNode]
      const claimed = [mesh.report(own, LOCKED, 1, 1, 5), mesh.report(lone, OPPOSED, 1, 1, 5)]
      const lie = mesh.summary('a', [own, lone], claimed)
      for (const summary of summariesIn(mesh.mesh, [envelopes[1]!, lie])) view.put(summary)
      expect(view.global().dissenters).to.deep.equal(['1 of the cell a'])
      expect(view.named.get(lone.peerId)?.summary.cell).to.equal(isMet ? 'b' : undefined)
      expect(view.sites.get(lone.peerId)?.dissents).to.equal(isMet ? false : undefined)
      expect(view.named.has(own.peerId)).to.equal(true)
    })

  it('comes from the header of a thin epoch until the next epoch is overdue', () => {
    view.putFinal(header, [])
    now = mesh.state.policy.idleEpochMs
    expect(view.global()).to.deep.include({ t: header.t.map((part) => part / ONE), collapsed: true })
    expect(globalText(view.global())).to.include(`shows the false-alarm rate), as of epoch ${header.height} at 20`)
    expect(globalText({ ...view.global(), magnitudeSquared: 0.437 })).to.include('phase-locked (two thirds decide')
    now *= 2
    expect(view.global()).to.include({ weightReporting: 0, collapsed: false })
  })
})
