import { expect } from 'chai'
import { advice, bad, good, warning } from '../../../../node/base/host/findings.ts'
import { judgeHealth } from '../../../../node/ops/status/health.ts'
import { formatShortStatus } from '../../../../node/ops/status/short-status.ts'

const STATUS = { name: 'desk', peerId: 'desk', role: 'full', cell: 'home', ready: true, pins: null, warnings: [] }
const peer = (name: string) => ({
  name,
  peerId: `id-${name}`,
  role: 'light',
  cell: 'home',
  connected: true,
  addresses: [],
})
const shown = (view, status = {}) => formatShortStatus({ ...STATUS, ...status } as never, view, 80)

describe('the verdict on a node', () => {
  it('counts advice as no problem, and puts a fault before a warning', () => {
    const fine = [good('a', ''), advice('b', '', 'how', 'make a backup'), advice('c', '', 'how')]
    expect(judgeHealth(fine)).to.deep.equal({ state: 'good', problems: [], tips: ['make a backup'] })
    expect(judgeHealth([...fine, warning('d', '', '')]).state).to.equal('watch')
    const { state, problems } = judgeHealth([warning('d', '', ''), bad('e', '', '')])
    expect([state, ...problems.map(({ check }) => check)]).to.deep.equal(['bad', 'e', 'd'])
  })
})

describe('the status on a terminal', () => {
  it('stays short with thousands of nodes and many problems', () => {
    const health = judgeHealth(Array.from({ length: 50 }, () => bad('chain quorum', 'long '.repeat(99), '')))
    const peers = { peers: Array.from({ length: 15 }, (_, at) => peer(`site-${at}`)), total: 9000, cells: [] }
    const lines = shown({ health, peers }).split('\n')
    expect(lines.length).to.be.below(26)
    expect(Math.max(...lines.map(({ length }) => length))).to.be.at.most(80)
    expect(lines.join('\n')).to.match(/something is wrong\n {2}chain quorum: [^]*lists 47 more[^]*and 8985 more nodes/)
  })

  it('claims neither health nor a mesh of one where it may not look', () => {
    expect(shown({})).to.match(/ready; its health cannot be checked from here[^]*cannot be listed from here/)
    expect(shown({}, { ready: false, reasons: ['no peer'] })).to.match(/: not ready\n {2}no peer/)
  })

  it('does not give a peer id as the name of a node that it has not met', () => {
    const peerId = '12D3KooWK91BZUkf8szn9YC5ZtQx28nGKD2X125ya3g8xX4WKAar'
    const peers = { peers: [{ ...peer(peerId), peerId }], total: 1, cells: [] }
    expect(shown({ peers })).to.match(/^not met yet \(…4WKAar\) +light/m)
  })

  it('prints the names of peers as text', () => {
    const peers = { peers: [peer('\u001b[2Jevil')], total: 1, cells: [] }
    expect(shown({ peers })).not.to.contain('\u001b')
  })
})
