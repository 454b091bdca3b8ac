import { expect } from 'chai'
import {
  overviewOfPeers,
  pageOfPeers,
  peerSumsText,
  requireKnownCell,
} from '../../../../node/mesh/network/peers/peer-pages.ts'

const crowd = (): any[] =>
  Array.from({ length: 10_000 }, (_, at) => ({
    peerId: `peer-${at}`,
    name: `node-${at}`,
    cell: `cell-${at % 64}`,
    role: at < 320 ? 'full' : 'light',
    connected: at < 500,
    version: at === 7 ? '0.1.0' : '0.2.0',
    roundTripMs: at === 9 ? 900 : 5,
    score: at >= 9_900 ? -1 : 0,
  }))

describe('peers: a mesh of 10,000 nodes', () => {
  it('lists every peer on exactly one page', () => {
    const peers = crowd()
    let page = pageOfPeers(peers, { limit: 1000 })
    const seen = [...page.peers]
    while (page.next !== undefined) {
      page = pageOfPeers(peers, { limit: 1000, after: page.next })
      seen.push(...page.peers)
    }
    expect([seen.length, new Set(seen).size]).to.eql([10_000, 10_000])
  })

  it('lists one cell, and lists all peers if no page is asked for', () => {
    expect(pageOfPeers(crowd(), { cell: 'cell-63' }).peers).to.have.length(156)
    expect(pageOfPeers(crowd(), {})).to.have.all.keys('peers')
  })

  it('gives the page the notable peers first, counts all of them, and finds any by its name', () => {
    const { peers, total, cells } = overviewOfPeers(crowd(), { limit: 420 })
    expect(peers.every(({ score, role }) => score < 0 || role === 'full')).to.equal(true)
    expect([peers.length, total, cells.length, cells[0].peers]).to.eql([420, 10_000, 64, 157])
    expect(overviewOfPeers(crowd(), { limit: 420, search: 'node-7777' }).total).to.equal(1)
  })

  it('refuses a cell that it does not know, but not its own cell without peers', () => {
    expect(() => requireKnownCell(crowd(), 'home', 'cell-64')).to.throw('knows no member of the cell cell-64')
    for (const cell of ['home', 'cell-63', undefined])
      expect(() => requireKnownCell(crowd(), 'home', cell)).not.to.throw()
  })

  it('sums the peers by cell and names the outliers', () => {
    const text = peerSumsText(crowd(), 80)
    expect(text.split('\n')).to.have.length(1 + 64 + 4)
    expect(text).to.match(/cell-0 +157 +5 +8/)
    for (const part of ['node-7 (0.1.0)', 'slowest: node-9 (900.0 ms)', 'and 90 more']) expect(text).to.include(part)
  })
})
