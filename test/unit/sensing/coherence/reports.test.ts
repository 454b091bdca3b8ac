import { expect } from 'chai'
import { summariesIn } from '../../../../consensus/chain/summaries/summary.ts'
import type { Member } from '../../../../protocols/admission/index.ts'
import type { PhaseReport } from '../../../../protocols/phase/index.ts'
import { ReportPool, MAX_AUTHORS } from '../../../../node/sensing/coherence/reports/reports.ts'
import { TestMesh, type TestNode } from '../../consensus/chain/mesh.ts'
import { reportBy, withT } from '../../protocols/phase/reports.ts'

const Q30 = 2 ** 30
const STALE_MS = 3000

/** T on a ray of so many degrees. */
const pointing = (magnitude: number, degrees: number) =>
  [Math.cos, Math.sin].map((part) => Math.round(magnitude * part((degrees * Math.PI) / 180) * Q30)) as [number, number]

describe('report pool', () => {
  const mesh = new TestMesh({ a: 3, b: 1, c: 1, d: 1 }, { a: 3, b: 3, c: 3, d: 3 }, 4)
  const key = { publicKey: { raw: mesh.nodes[0]!.key } }
  let now: number
  let members: Map<string, Member>
  let pool: ReportPool
  let seq: number
  let state: TestMesh['state']

  beforeEach(() => {
    ;[now, seq, state] = [0, 0, mesh.state]
    members = new Map(mesh.nodes.map(({ peerId, name, cell }) => [peerId, { peerId, name, cell, role: 'full' }]))
    pool = new ReportPool({ chain: () => state, member: (id) => members.get(id), stalePeriods: 3, now: () => now })
  })

  const hear = (peerId: string, change: Partial<PhaseReport> = {}) =>
    pool.put(peerId, reportBy(key, { seq: ++seq, ...change }))
  /** Takes a summary of each cell that has one of these nodes. */
  function summarise(nodes: TestNode[], tOf = (_node: TestNode) => pointing(0.98, 10)): void {
    for (const [cell, some] of Map.groupBy(nodes, (node) => node.cell)) {
      const reports = some.map((node) => mesh.report(node, tOf(node), 1, 1, 5))
      pool.summaries.put(summariesIn(mesh.mesh, [mesh.summary(cell, mesh.cell(cell), reports)])[0]!)
    }
  }
  const row = (name: string) => pool.rows().find((found) => found.name === name)!

  it('splits the weight of an operator over its sites, and gives that of a silent one to nobody', () => {
    summarise(mesh.nodes)
    expect(mesh.nodes.map(({ name }) => row(name).weight)).to.deep.equal([1, 1, 1, 3, 3, 3])
    expect(pool.global().weightReporting).to.equal(1)
    now = STALE_MS + 1
    summarise(mesh.nodes.slice(1))
    expect(['a-1', 'a-2', 'a-3'].map((name) => row(name).weight)).to.deep.equal([0, 1, 1])
    expect(pool.global().weightReporting).to.equal(11 / 12)
  })

  it('counts a silent operator as zero, so that silencing others raises nothing', () => {
    summarise(mesh.nodes)
    const all = pool.global()
    now = STALE_MS + 1
    summarise(mesh.nodes.slice(0, 4))
    const half = pool.global()
    expect([half.weightReporting, half.weightAgreeing, half.collapsed]).to.deep.equal([0.5, 0.5, false])
    expect(half.magnitudeSquared).to.be.closeTo(all.magnitudeSquared / 4, 1e-8)
    for (const name of ['c-1', 'd-1']) expect(row(name)).to.include({ state: 'stale', weight: 0 })
  })

  it('is stale after three periods of the author, not of this node', () => {
    hear('b', { periodMs: 200 })
    hear('g', { periodMs: 5000 })
    now = 601
    expect([row('b').state, row('g').state]).to.deep.equal(['stale', 'fresh'])
    now = 15_001
    expect(row('g').state).to.equal('stale')
  })

  it('becomes phase-locked on two thirds and names who stands apart', () => {
    summarise(mesh.nodes, ({ cell }) => pointing(0.98, cell === 'd' ? 100 : 10))
    const global = pool.global()
    expect([global.collapsed, global.weightAgreeing, global.dissenters]).to.deep.equal([true, 0.75, ['d-1']])
    expect(pool.rows().filter(({ dissents }) => dissents)).to.have.length(1)
    expect(global.falseAlarm).to.be.within(0, 1e-3)
  })

  it('shows a report that no summary has counted, and does not weigh it', () => {
    for (const id of [mesh.nodes[0]!.peerId, 'stranger']) hear(id, withT(pointing(1, 0)))
    expect(pool.rows().map(({ name, weight }) => [name, weight])).to.deep.equal([
      ['a-1', 0],
      ['stranger', 0],
    ])
    const { t, weightReporting, falseAlarm, collapsed } = pool.global()
    expect([t, weightReporting, falseAlarm, collapsed]).to.deep.equal([[0, 0], 0, 1, false])
  })

  it('does not take a node for a site whose T_sync is not the mean of the two it comes from', () => {
    const [honest, liar] = mesh.cell('a').map(({ peerId }) => peerId)
    hear(honest!)
    hear(liar!, { sync: [Q30, 0] })
    expect(pool.reporting('a')).to.deep.equal([honest])
  })

  it('keeps the latest report of an author and refuses an earlier one', () => {
    expect(pool.put('b', reportBy(key, { seq: 5, nEffMilli: 1 }))).to.equal(true)
    expect(pool.put('b', reportBy(key, { seq: 4, nEffMilli: 2 }))).to.equal(false)
    expect(pool.size).to.equal(1)
    expect(pool.put('b', reportBy(key, { seq: 6, nEffMilli: 3 }))).to.equal(true)
  })

  it('takes what is said again for fresh, and keeps what was said first', () => {
    pool.put('b', reportBy(key, { seq: 5, ...withT(pointing(0.5, 0)) }))
    const { t } = row('b')
    now = STALE_MS + 1
    expect(row('b').state).to.equal('stale')
    expect(pool.put('b', reportBy(key, { seq: 5, ...withT(pointing(0.9, 90)) }))).to.equal(true)
    expect([row('b').state, row('b').ageSeconds, row('b').t]).to.deep.equal(['fresh', 0, t])
  })

  it('weighs operators as the record has them at the time', () => {
    summarise(mesh.cell('b'))
    expect(pool.global().weightReporting).to.equal(0.25)
    state = { ...state, operators: state.operators.filter(({ cell }) => cell === 'b' || cell === 'd') }
    expect(pool.global().weightReporting).to.equal(0.5)
    expect(row('b-1').weight).to.equal(3)
  })

  it('tells the age of what it heard, and forgets who has been silent for ten minutes', () => {
    hear('b')
    now = 2500
    expect([pool.ageSeconds('b'), row('b').ageSeconds, pool.ageSeconds('nobody')]).to.deep.equal([2.5, 2.5, null])
    now = 600_001
    expect([pool.rows(), pool.size]).to.deep.equal([[], 0])
  })

  it('holds a bounded number of authors; who was heard longest ago makes room', () => {
    for (let i = 0; i <= MAX_AUTHORS; i++) hear(`peer ${i}`)
    expect(pool.size).to.equal(MAX_AUTHORS)
    expect([pool.ageSeconds('peer 0'), pool.ageSeconds('peer 1')]).to.deep.equal([null, 0])
  })

  it('gives the same bits whatever the order in which summaries came', () => {
    const tOf = (node: TestNode) => pointing(0.3 + mesh.nodes.indexOf(node) / 10, 37 * mesh.nodes.indexOf(node))
    summarise(mesh.nodes, tOf)
    const forward = pool.global()
    pool.summaries.forget(Infinity)
    summarise(mesh.nodes.toReversed(), tOf)
    expect(pool.global()).to.deep.equal(forward)
  })
})
