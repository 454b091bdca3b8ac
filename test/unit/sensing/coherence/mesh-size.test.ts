import { expect } from 'chai'
import { MeshSize } from '../../../../node/sensing/coherence/summaries/mesh-size.ts'

describe('the size of a mesh with summaries', () => {
  const HOUR_MS = 3_600_000
  type Counts = Record<string, number>
  const summariesOf = (counts: Counts) => Object.entries(counts).map(([cell, size]) => ({ cell, size }))

  function meshOf(reports: Counts, others: { met?: Counts; members?: Counts; isThin?: true } = {}) {
    const mesh = { reports, met: {}, members: {} as Counts, now: 0, fetched: [] as number[], isDown: false, ...others }
    const size = new MeshSize({
      cell: 'own',
      operators: () => Object.keys(reports).map((cell) => ({ cell, members: Array(mesh.members[cell] ?? 1) })) as never,
      summaries: () => (mesh.isThin ? [] : summariesOf(mesh.reports)),
      async fetch(height) {
        if (mesh.isDown) throw new Error('no peer')
        mesh.fetched.push(height)
        return summariesOf(mesh.reports)
      },
      met: () => summariesOf(mesh.met).flatMap(({ cell, size }) => Array.from({ length: size }, () => ({ cell }))),
      now: () => mesh.now,
    })
    return { mesh, size }
  }
  const isLarge = (...args: Parameters<typeof meshOf>) => meshOf(...args).size.isLarge()

  it('does not grow by the reports or members that one operator claims', () => {
    expect(isLarge({ own: 3, liar: 2048 })).to.equal(false)
    expect(isLarge({ own: 3, liar: 1 }, { members: { liar: 64 } })).to.equal(false)
    expect(isLarge({ own: 5, honest: 20, liar: 15 }, { met: { honest: 20, liar: 1 } })).to.equal(false)
  })

  it('does not grow by the claims of two operators in seven', () => {
    expect(isLarge({ own: 1, b: 1, c: 1, d: 1, e: 1, liar: 500, other: 500 })).to.equal(false)
  })

  it('is large by the own cell, by the nodes that were met, or by more operators than may lie', () => {
    expect([isLarge({ own: 32 }), isLarge({ own: 33 })]).to.deep.equal([false, true])
    expect(isLarge({ own: 20, other: 20 }, { met: { other: 13 } })).to.equal(true)
    expect(isLarge({ own: 1, b: 40, c: 40, d: 1 })).to.equal(true)
  })

  it('stays large through an outage, and is small again after an hour', () => {
    const { mesh, size } = meshOf({ own: 40 })
    expect(size.isLarge()).to.equal(true)
    Object.assign(mesh, { reports: {}, now: HOUR_MS - 1 })
    expect(size.isLarge()).to.equal(true)
    mesh.now++
    expect(size.isLarge()).to.equal(false)
  })

  it('fetches one thin epoch at a time: one a minute in a small mesh, and two an hour in a large one', async () => {
    const { mesh, size } = meshOf({ own: 20 }, { isThin: true })
    expect(await Promise.all([size.thinEpoch(1), size.thinEpoch(2)])).to.deep.equal([true, false])
    mesh.reports = { own: 40 }
    for (const now of [59_999, 60_000, 120_000, 60_000 + HOUR_MS / 2]) await size.thinEpoch((mesh.now = now))
    expect([mesh.fetched, size.isLarge()]).to.deep.equal([[1, 60_000, 60_000 + HOUR_MS / 2], true])
  })

  it('counts again at once when a new node has replayed the epochs of a smaller past', async () => {
    const { mesh, size } = meshOf({ own: 4 }, { isThin: true })
    for (const height of [1, 2]) await size.thinEpoch(height, false)
    mesh.reports = { own: 40 }
    await size.thinEpoch(3, true)
    expect([mesh.fetched, size.isLarge()]).to.deep.equal([[1, 3], true])
  })

  it('counts again early only while it meets more nodes than a small mesh has', async () => {
    const { mesh, size } = meshOf({ own: 20 }, { isThin: true })
    const metByTime = { 0: 20, 2000: 32, 3000: 33, 4000: 34, 5000: 34, 9000: 34 }
    for (const [now, own] of Object.entries(metByTime)) {
      Object.assign(mesh, { now: Number(now), met: { own } })
      await size.thinEpoch(mesh.now)
    }
    expect(mesh.fetched).to.deep.equal([0, 3000, 5000])
  })

  it('tries the next thin epoch when no peer has sent one', async () => {
    const { mesh, size } = meshOf({ own: 33 }, { isThin: true })
    mesh.isDown = true
    expect([await size.thinEpoch(1), size.isLarge()]).to.deep.equal([false, false])
    mesh.isDown = false
    expect([await size.thinEpoch(2), size.isLarge()]).to.deep.equal([true, true])
  })
})
