import { expect } from 'chai'
import { readFileSync } from 'node:fs'
import { withoutDetails } from '../../bench/figure.ts'
import { withGroupsOf, withSummary } from '../../bench/results-page.ts'

describe('the page of results', () => {
  const pageOf = (day: string, groups: Record<string, string>): string =>
    `${[`# Benchmarks\n\n${day}`, ...Object.entries(groups).map(([name, text]) => `## ${name}\n\n${text}`)].join('\n\n')}\n`
  const old = pageOf('Monday', { node: '1 s', cell: 'not measured', page: '3 kB' })

  it('leaves out details, and counts them and their missed targets', () => {
    const headline = { name: 'f32', value: 5, unit: '×', target: '≥ 4' }
    const details = [2, 4].map((value) => ({ ...headline, value, isDetail: true }))
    const { figures, remarks } = withoutDetails({ figures: [headline, ...details], remarks: [] })
    expect(figures).to.deep.equal([headline])
    expect(remarks.join()).to.include('left out here: 2. Missed targets among them: 1.')
  })

  it('takes a group that was measured again in its place', () => {
    expect(withGroupsOf(pageOf('Monday', { cell: '2 ms' }), old)).to.equal(
      pageOf('Monday', { node: '1 s', cell: '2 ms', page: '3 kB' }),
    )
  })

  it('keeps the other groups, and says so when a group is of another day or machine', () => {
    expect(withGroupsOf(pageOf('Tuesday', { internet: '4 s' }), old)).to.equal(
      pageOf('Monday', { node: '1 s', cell: 'not measured', page: '3 kB', internet: 'This group: Tuesday\n\n4 s' }),
    )
  })

  it('is replaced when all groups were measured again', () => {
    const page = pageOf('Tuesday', { node: '2 s', cell: '2 ms', page: '4 kB' })
    expect(withGroupsOf(page, old)).to.equal(page)
  })

  describe('summary', () => {
    const cell = (writes: string): string =>
      `| cell, 64 clients: writes of 256 B | ${writes} writes/s |  |\n| etcd, 64 clients: writes of 256 B | 2 000 writes/s |  |`
    const page = withSummary(pageOf('Monday', { node: '1 s', cell: cell('1 500') }))

    it('comes before the groups and compares our figure with that of the peer', () => {
      expect(page.match(/^## .*/gm)).to.deep.equal(['## At a glance', '## node', '## cell'])
      expect(page).to.include('(#cell) | 1 500 writes/s | etcd over HTTP | 2 000 writes/s | 0.75 |')
      expect(page).not.to.include('gRPC')
    })

    it('follows a group that was measured again', () => {
      expect(withSummary(withGroupsOf(pageOf('Monday', { cell: cell('500') }), page))).to.equal(
        withSummary(pageOf('Monday', { node: '1 s', cell: cell('500') })),
      )
    })

    it('is left out when no peer was measured', () => {
      expect(withSummary(old)).to.equal(old)
    })

    it('matches the groups in the committed page', () => {
      const committed = readFileSync(new URL('../../bench/RESULTS.md', import.meta.url), 'utf8')
      expect(withSummary(committed)).to.equal(committed)
    })
  })
})
