import { expect } from 'chai'
import { readFileSync } from 'node:fs'
import type { Report } from '../../bench/figure.ts'
import { updatedPage } from '../../bench/results-page.ts'

describe('the page of results', () => {
  const reportOf = (unit: string, values: Record<string, number>): Report => ({
    figures: Object.entries(values).map(([name, value]) => ({ name, value, unit, target: '≤ 777' })),
    remarks: ['It ran for 9 s.'],
  })
  const kv = (value: number, name = 'puts, 64 clients', unit = '/s') =>
    reportOf(unit, { [`etcd: ${name}`]: 100, [name]: value })
  const node = reportOf('ms', { 'process start to ready, median': 800, 'process start to ready, worst': 999 })
  const old = updatedPage('', { node, kv: kv(50) }, 'Monday')

  it('shows the chosen figures and their method, without targets', () => {
    expect(old).to.include('| start a node | 800 ms |').and.include('It ran for 9 s.')
    expect(old).not.to.match(/777|999/)
  })

  it('calls a lower rate slower, and a lower time faster', () => {
    expect(old).to.include('| 50 /s | etcd: 100 /s | 2.00 × slower |')
    expect(updatedPage('', { kv: kv(50, 'delay of a watch event', 'ms') }, 'Monday')).to.include('2.00 × faster')
  })

  it('rounds a share to three digits, unless it is nearly whole', () => {
    const sync = reportOf('%', { 'vector error 2 Hz off': 0.03734, 'vector error on a ramp': 99.987 })
    expect(updatedPage('', { sync }, 'Monday')).to.include('| 0.0373 %; 99.99 % |')
  })

  it('calls fewer bytes smaller', () => {
    const signals = reportOf('B', { 'stored bytes for a reading': 4, 'InfluxDB: stored bytes for a reading': 6 })
    expect(updatedPage('', { signals }, 'Monday')).to.include('| 4 B | InfluxDB: 6 B | 1.50 × smaller |')
  })

  it('does not compare a new figure with the peer of an earlier run', () => {
    const page = updatedPage(old, { kv: reportOf('/s', { 'puts, 64 clients': 70 }) }, 'Monday')
    expect(page).to.include('| 70 /s | etcd: not measured |  |')
  })

  it('replaces only the groups that were measured without failure', () => {
    expect(updatedPage(old, { kv: kv(70), node: { error: 'timeout' } }, 'Monday')).to.equal(
      updatedPage('', { node, kv: kv(70) }, 'Monday'),
    )
  })

  it('puts a new group in its place, and notes its other day', () => {
    const soak = reportOf('MB', { 'private memory at the end': 150, 'private memory, slope': -2 })
    expect(updatedPage(old, { soak }, 'Tuesday')).to.match(
      /Monday\n\n## node.*## soak.*150 MB; -2 MB.*This group: Tuesday\n\n## kv/s,
    )
  })

  it('takes the new day when all groups were measured again', () => {
    expect(updatedPage(old, { node, kv: kv(50) }, 'Tuesday')).to.equal(old.replace('Monday', 'Tuesday'))
  })

  it('begins with what the source documents ask for, and marks what is missed', () => {
    const asked = reportOf('ms', { 'round trip on a WebSocket, median': 778, 'a commit, p99': 3 })
    const page = updatedPage(old, { asked }, 'Monday')
    expect(page).to.match(/Monday\n\n## asked.*## node/s)
    expect(page).to.include('| < 1 ms | 780 ms, **missed** |').and.include('| < 100 ms | 3 ms; not measured |')
  })

  it('loses nothing of the committed page', () => {
    const committed = readFileSync(new URL('../../bench/RESULTS.md', import.meta.url), 'utf8')
    expect(updatedPage(committed, {}, 'Tuesday')).to.equal(committed)
  })
})
