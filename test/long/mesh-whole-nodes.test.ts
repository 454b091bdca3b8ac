import { expect } from 'chai'
import { PINNED_TEXT, runWholeMesh, type WholeOutcome } from '../simulation/large-mesh/run.ts'

describe('a mesh of 100 whole nodes in four cells', function () {
  this.timeout(3_600_000)
  let outcome: WholeOutcome

  before(async () => {
    outcome = await runWholeMesh({ cells: 4, fullNodes: 3, lightNodes: 22 })
  })

  it('joins, and agrees on an epoch that counts every node', () => {
    expect(outcome.epochs).to.be.above(0)
    expect(outcome.reports).to.equal(100)
    expect(outcome.heads).to.deep.equal(Array(100).fill(outcome.heads[0]))
  })

  it('pins a file from one site, which a site of every cell then reads', () => {
    expect(outcome.read).to.deep.equal(Array(4).fill(PINNED_TEXT))
  })

  it('lets a full node compare the signals of its cell and of all full nodes', () => {
    expect(outcome.comparedSites).to.equal(22 + 12)
  })

  it('answers a query to all from every node, including the sites of other cells', () => {
    expect(outcome.answered).to.equal(100)
  })

  it('returns only the rows of the five nodes that meet a condition', () => {
    expect(outcome.selected.rows).to.equal(5)
  })

  it('costs a site at most five connections and 10 kB/s', () => {
    expect(outcome.counts.site!.connections).to.be.within(2, 5)
    expect(outcome.counts.site!.bytes).to.be.within(1, 10_000)
  })
})

describe('a large mesh of whole nodes with a witness', function () {
  this.timeout(3_600_000)

  it('has the journal of every site signed', async () => {
    const outcome = await runWholeMesh({ cells: 2, fullNodes: 1, lightNodes: 16, hasWitness: true })
    expect(outcome.witnessedSites).to.equal(32)
  })
})
