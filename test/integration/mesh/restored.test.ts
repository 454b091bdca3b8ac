import { expect } from 'chai'
import { cp, rm } from 'node:fs/promises'
import { RealCell } from '../../helpers/cell/cell.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { eventually, type Stage } from '../../helpers/processes.ts'

/** Takes the directory of a node back to what it was when `copy` was made. */
async function putBack(stage: Stage, name: string): Promise<void> {
  await rm(stage.path(name), { recursive: true })
  await cp(stage.path(`${name}-copy`), stage.path(name), { recursive: true })
}

const copy = (stage: Stage, name: string): Promise<void> =>
  cp(stage.path(name), stage.path(`${name}-copy`), { recursive: true, filter: (path) => !path.endsWith('api.sock') })

describe('a node whose directory was put back from an older copy', () => {
  describe('that decides epochs', () => {
    let mesh: Operators
    beforeEach(async () => (mesh = await Operators.open()))
    afterEach(() => mesh.close())

    /** That all have the same epochs, a few more than now. */
    async function goOnTogether(names: string[]): Promise<void> {
      const to = (await mesh.chain(names[0]!))!.height + 2
      await mesh.reach(to, names)
      const [first, ...others] = await Promise.all(names.map((name) => mesh.epochs(name, to)))
      for (const rows of others) expect(rows.map(({ cid }) => cid)).to.deep.equal(first!.map(({ cid }) => cid))
    }

    it('signs no second epoch at a height that it signed before, though nobody else decides', async () => {
      await mesh.found(['one'], 300)
      await mesh.run('one')
      await mesh.join('witness', 'one', 'witness')
      await mesh.run('witness')
      await mesh.reach(5, ['witness'])
      await mesh.end('one')
      await copy(mesh.stage, 'one')
      const { height } = (await mesh.chain('witness'))!
      await mesh.run('one')
      await mesh.reach(height + 2, ['witness'])
      await mesh.end('one')
      await putBack(mesh.stage, 'one')
      await mesh.run('one')
      await goOnTogether(['witness', 'one'])
    })

    it('contradicts nobody in a mesh of four, also when it ran while it was copied', async () => {
      const four = ['alpha', 'beta', 'gamma', 'delta']
      await mesh.found(four, 400)
      await Promise.all(four.map((name) => mesh.run(name)))
      await mesh.reach(5, four)
      await copy(mesh.stage, 'delta')
      const { height } = (await mesh.chain('delta'))!
      await mesh.reach(height + 4, four)
      await mesh.end('delta')
      await putBack(mesh.stage, 'delta')
      await rm(mesh.stage.path('delta', 'lock'))
      await mesh.run('delta')
      await goOnTogether(four)
      // Without alpha there is no quorum but with delta.
      await mesh.end('alpha')
      await goOnTogether(four.slice(1))
      expect(await mesh.evidence('beta')).to.deep.equal([])
    })

    it('names the recovery that continues a mesh of two, which cannot decide an epoch without it', async () => {
      const two = ['alpha', 'beta']
      await mesh.found(two, 300)
      await Promise.all(two.map((name) => mesh.run(name)))
      await mesh.reach(2, two)
      await mesh.end('beta')
      await copy(mesh.stage, 'beta')
      const { height } = (await mesh.chain('alpha'))!
      await mesh.run('beta')
      await mesh.reach(height + 4, two)
      await mesh.end('beta')
      await putBack(mesh.stage, 'beta')
      await mesh.run('beta')
      await eventually('beta has all epochs, and names the remedy', async () => {
        const [alpha, beta] = await Promise.all(two.map((name) => mesh.chain(name)))
        return beta!.height >= alpha!.height && beta!.problem?.hint?.includes('run `kairos recover`; no epoch is lost')
      })
      for (const name of ['beta', 'alpha']) await mesh.stage.did(name, ['chain', 'recover'])
      await mesh.reach((await mesh.chain('alpha'))!.height + 2, two)
      expect(await mesh.evidence('alpha')).to.deep.equal([])
    })
  })

  it('catches up with its cell, and says so', async () => {
    const cell = await RealCell.of(3)
    try {
      const leader = await cell.leader()
      const name = cell.names.find((other) => other !== leader)!
      await cell.end(name)
      await copy(cell.stage, name)
      await cell.run(name)
      for (const n of ['1', '2', '3']) await cell.setLabel(leader, 'a', 'n', n)
      expect(await cell.labels(name, 'a')).to.include({ n: '3' })
      await cell.end(name)
      await putBack(cell.stage, name)
      await cell.run(name)
      // Nothing else is written: its own word has the leader look how far it is.
      await eventually('it reads what all agreed on', async () => {
        const answer = await cell.call<{ members: { labels: object }[] }>(name, 'members')
        return answer.ok && answer.data.members.some(({ labels }) => 'n' in labels)
      })
      expect(await cell.labels(name, 'a')).to.include({ n: '3' })
      expect((await cell.status(name)).wasRestored).to.equal(true)
    } finally {
      await cell.close()
    }
  })
})
