import { expect } from 'chai'
import { withGroupsOf } from '../../bench/results-page.ts'

describe('the page of results', () => {
  const pageOf = (day: string, groups: Record<string, string>): string =>
    `${[`# Benchmarks\n\n${day}`, ...Object.entries(groups).map(([name, text]) => `## ${name}\n\n${text}`)].join('\n\n')}\n`
  const old = pageOf('Monday', { node: '1 s', cell: 'not measured', page: '3 kB' })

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
})
