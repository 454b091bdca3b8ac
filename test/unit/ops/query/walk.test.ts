import { expect } from 'chai'
import { QuerySums } from '../../../../node/ops/query/sums.ts'
import { walk, type WalkInit } from '../../../../node/ops/query/walk.ts'
import { inFull } from '../../../helpers/in-full.ts'

const crowd = Array.from({ length: 10_000 }, (_, at) => ({
  peerId: `peer-${at}`,
  name: `node-${at}`,
  cell: `cell-${at % 64}`,
  role: at < 128 ? 'full' : 'light',
  addresses: [],
}))
const cells = Map.groupBy(crowd, ({ cell }) => cell)

/** The asking node knows only the full nodes and its own sites. */
const mesh: WalkInit = {
  self: crowd[0],
  known: crowd.filter(({ role, cell }) => role === 'full' || cell === 'cell-0'),
  membersOf: async ({ cell }) => cells.get(cell)!,
  async *ask(members) {
    for (const { peerId, name } of members)
      yield name.endsWith('500')
        ? { peerId, name, error: { code: 'E_TIMEOUT', message: 'late' } }
        : { peerId, name, data: { version: '0.2.0', ready: name !== 'node-77' } }
  },
}

describe('query: a mesh of 10,000 nodes in 64 cells', () => {
  it('asks every node on exactly one page', async () => {
    const asked: string[] = []
    let after: string | undefined
    do {
      const rows = await Array.fromAsync(walk(mesh, { nodes: 785, after }))
      after = rows.at(-1)!.next
      expect(rows.length).to.equal(after === undefined ? 10_000 % 785 : 786)
      asked.push(...rows.flatMap(({ peerId, next }) => (next === undefined ? peerId : [])))
    } while (after !== undefined)
    expect([asked.length, new Set(asked).size]).to.eql([10_000, 10_000])
  })

  inFull.it('sums the answers by cell, and names the nodes that fail or differ', async () => {
    const sums = new QuerySums('status')
    for await (const row of walk(mesh, {})) sums.add(row)
    const text = sums.text(80)
    expect(text.split('\n')).to.have.length(1 + 64 + 3)
    expect(text).to.match(/cell-0 +157 +0 +157/)
    for (const part of ['ready no: node-77\n', 'error E_TIMEOUT: node-', '10000 nodes in 64 cells'])
      expect(text).to.include(part)
  })

  it('says so when a full node does not list its sites', async () => {
    const membersOf = () => Promise.reject(new Error('refused'))
    const rows = await Array.fromAsync(walk({ ...mesh, known: [crowd[1]], membersOf }, {}))
    expect(rows[0].error!.message).to.include('light nodes may be missing')
  })

  it('ignores the members that a full node names for another cell', async () => {
    const rows = await Array.fromAsync(walk({ ...mesh, known: [crowd[1]], membersOf: async () => crowd }, {}))
    expect(rows).to.have.length(157)
  })
})
