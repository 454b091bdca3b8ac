import { expect } from 'chai'
import { readFileSync } from 'node:fs'
import type { Report } from '../../bench/figure.ts'
import { updatedPage } from '../../bench/results-page.ts'
import { SECTIONS } from '../../bench/results-rows.ts'

const [MONDAY, TUESDAY] = ['Monday, 2 cores', 'Tuesday, 2 cores']

describe('the page of results', () => {
  const reportOf = (unit: string, values: Record<string, number>): Report => ({
    figures: Object.entries(values).map(([name, value]) => ({ name, value, unit, target: '≤ 777' })),
    remarks: ['etcd ran for 9 s.'],
  })
  const kv = (value: number, name = 'linearizable reads, 64 clients', unit = '/s') =>
    reportOf(unit, { [`etcd: ${name}`]: 100, [name]: value })
  const node = reportOf('ms', { 'process start to ready, median': 800, 'process start to ready, worst': 999 })
  const old = updatedPage('', { node, kv: kv(50) }, MONDAY)

  it('shows the chosen figures and their method, without targets', () => {
    expect(old).to.include('| start a node | 800 ms |').and.include('etcd ran for 9 s.')
    expect(old).not.to.match(/777|999/)
  })

  it('calls a lower rate slower, and a lower time faster', () => {
    expect(old).to.include('| 50 /s | etcd: 100 /s | 2.00 × slower |')
    expect(updatedPage('', { kv: kv(50, 'delay of a watch event', 'ms') }, MONDAY)).to.include('2.00 × faster')
  })

  it('rounds a share to three digits, unless it is nearly whole', () => {
    const sync = reportOf('%', { 'vector error 2 Hz off': 0.03734, 'vector error on a ramp': 99.987 })
    expect(updatedPage('', { sync }, MONDAY)).to.include('| 0.0373 %; 99.99 % |')
  })

  it('calls fewer bytes smaller', () => {
    const signals = reportOf('B', { 'stored bytes for a reading': 4, 'InfluxDB: stored bytes for a reading': 6 })
    expect(updatedPage('', { signals }, MONDAY)).to.include('| 4 B | InfluxDB: 6 B | 1.50 × smaller |')
  })

  it('does not compare a new figure with the peer of an earlier run', () => {
    const page = updatedPage(old, { kv: reportOf('/s', { 'linearizable reads, 64 clients': 70 }) }, MONDAY)
    expect(page).to.include('| 70 /s | etcd: not measured |  |')
  })

  it('replaces only the groups that were measured without failure', () => {
    expect(updatedPage(old, { kv: kv(70), node: { error: 'timeout' } }, MONDAY)).to.equal(
      updatedPage('', { node, kv: kv(70) }, MONDAY),
    )
  })

  const soak = reportOf('MB', { 'private memory at the end': 150, 'private memory, slope': -2 })

  it('puts a new group in its place, and names its machine only once', () => {
    const page = updatedPage(updatedPage(old, { soak }, TUESDAY), { soak }, 'Friday, 2 cores')
    expect(page).to.match(/\nMonday to Friday, 2 cores\n\n## node.*## soak.*150 MB; -2 MB.*## kv/s)
    expect(page.match(/2 cores/g)).to.have.length(1)
  })

  it('notes another machine in its group', () => {
    expect(updatedPage(old, { soak }, 'Tuesday, 8 cores')).to.match(
      /Monday, 2 cores\n.*This group: Tuesday, 8 cores\.\n\n## kv/s,
    )
  })

  it('leaves out a second peer that did not run', () => {
    const fetch = (who: string) => `${who}: pin 256 MiB`
    const content = reportOf('MiB/s', { [fetch('Kairos')]: 40, [fetch('Kubo')]: 80 })
    expect(updatedPage('', { content }, MONDAY))
      .to.include('Kubo: 80 MiB/s')
      .and.not.include('iroh')
  })

  it('takes the new day when all groups were measured again', () => {
    expect(updatedPage(old, { node, kv: kv(50) }, TUESDAY)).to.equal(old.replace(MONDAY, TUESDAY))
  })

  it('begins with what the source documents ask for, and marks what is missed', () => {
    const asked = reportOf('ms', { 'round trip on a WebSocket, median': 778, 'a commit, p99': 3 })
    const page = updatedPage(old, { asked }, MONDAY)
    expect(page).to.match(/Monday, 2 cores\n\n## asked.*## node/s)
    expect(page).to.include('| < 1 ms | 780 ms, **missed** |').and.include('| < 100 ms | 3 ms; not measured |')
  })

  it('leaves out a task that was not measured', () => {
    expect(old).not.to.include('memory of an idle full node')
  })

  it('says what has disturbed a group, whichever remarks it keeps', () => {
    const page = updatedPage('', { node: { ...node, disturbances: ['It was busy.'] } }, MONDAY)
    expect(page).to.match(/resident size\.\n\nIt was busy\.\n$/)
  })

  const committed = readFileSync(new URL('../../bench/RESULTS.md', import.meta.url), 'utf8')

  it('loses nothing of the committed page', () => {
    expect(updatedPage(committed, {}, TUESDAY)).to.equal(committed)
  })

  it('has no committed task or method that the generator would not write', () => {
    for (const part of committed.split(/^## /m).slice(2)) {
      const [name = '', ...lines] = part.split('\n')
      const { rows, method } = SECTIONS[name]!
      const tasks = lines.flatMap((line) => /^\| (.*?) \|/.exec(line)?.[1] ?? []).slice(2)
      expect(
        rows.map(([task]) => task),
        name,
      ).to.include.members(tasks)
      if (method !== undefined) expect(lines, name).to.include(method)
    }
  })

  it('stays short', () => {
    expect(committed.split(/\s+/).length).to.be.below(4500)
  })

  it('compares with no release of Kairos', () => {
    const ours = /(÷|of|than|release) 0\.\d+\.\d+|(earlier|last) (release|run)/
    expect(committed).not.to.match(ours)
    expect(JSON.stringify(SECTIONS)).not.to.match(ours)
  })
})
