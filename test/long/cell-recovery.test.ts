import { expect } from 'chai'
import type { CellDocument, ValidatorsDocument } from '../../node/app/start/operations.ts'
import { Operators } from '../helpers/chain/operators.ts'
import { document, eventually } from '../helpers/processes.ts'
import { newSeeds } from '../helpers/seeds.ts'
import { simulateRecovery } from '../simulation/recovery/run.ts'

describe('cell recover under virtual time, for long', function () {
  this.timeout(0)

  it('keeps every invariant with old members returning at every 25 ms around the recovery', async () => {
    let secondCells = 0
    for (let returnMs = -2500; returnMs <= 5000; returnMs += 25)
      for (const seed of newSeeds(5)) {
        const { violation, secondCellWrites } = await simulateRecovery({ seed, returnMs })
        expect(violation, `seed ${seed}, return after ${returnMs} ms`).to.equal(undefined)
        if (secondCellWrites > 0) secondCells += 1
      }
    expect(secondCells, 'schedules in which old members formed a second cell').to.be.greaterThan(0)
  })
})

describe('a cell beside another operator, for long', function () {
  this.timeout(0)
  let mesh: Operators
  const did = (node: string, ...args: string[]) => mesh.stage.did(node, args)
  const idOf = (node: string) => mesh.stage.json<{ peerId: string; addresses: string[] }>(node, ['id'])
  const cellOf = (node: string) => document<CellDocument>(mesh.stage.path(node), 'cell')
  const named = (count: number) =>
    eventually(`the chain names ${count} members`, async () => {
      const { operators } = await mesh.stage.json<ValidatorsDocument>('beta', ['validators'])
      return operators.find(({ cell }) => cell === 'alpha')?.members.length === count
    })
  const grow = async (name: string, through: string, count: number, ...invitation: string[]) => {
    await mesh.join(name, through, 'full', ...invitation)
    await mesh.run(name)
    await named(count)
  }
  const acceptsGuestOf = async (issuer: string) => {
    await mesh.join('lamp', issuer, 'light')
    await mesh.run('lamp')
    await did('lamp', 'peers', 'connect', (await idOf('beta')).addresses[0]!)
  }

  // beta has more than two thirds of the weight, so the chain goes on whatever becomes of alpha.
  beforeEach(async () => {
    mesh = await Operators.open()
    await mesh.found(['alpha', 'beta'], 300, ['beta=3'])
    await Promise.all(['alpha', 'beta'].map((name) => mesh.run(name)))
  })
  afterEach(() => mesh.close())

  for (const way of ['members grant', 'invite --rights issue']) {
    it(`can invite after each of its three nodes was replaced five times, by ${way}`, async () => {
      const nodes = ['alpha']
      for (let count = 1; count <= 17; count++) {
        const [name, newest] = [`node-${count}`, nodes.at(-1)!]
        await grow(name, newest, nodes.push(name), ...(way === 'members grant' ? [] : ['--rights', 'issue']))
        if (way === 'members grant') await did(name, 'members', 'grant', name, 'issue')
        if (nodes.length < 4) continue
        const oldest = nodes.shift()!
        await did(name, 'members', 'rm', oldest)
        await mesh.end(oldest)
        await named(3)
      }
      for (const name of [...nodes, 'beta']) await mesh.end(name)
      for (const name of [...nodes, 'beta']) await mesh.run(name)
      await eventually('the cell has a leader', async () => typeof (await cellOf(nodes[0]!))?.leader === 'string')
      await acceptsGuestOf(nodes.at(-1)!)
    })
  }

  it('stops its old members once the other operator has accepted the new generation', async () => {
    await grow('two', 'alpha', 2)
    await grow('three', 'alpha', 3)
    const { peerId } = await idOf('three')
    for (const name of ['alpha', 'two', 'three']) await mesh.end(name)
    await did('three', 'cell', 'recover', '--yes')
    for (const name of ['three', 'two']) await mesh.run(name)
    await did('beta', 'validators', 'move', 'generation', 'alpha', '1', '--member', peerId)
    await eventually(
      'the old member has stopped',
      async () => (await cellOf('two').catch(() => undefined)) === undefined,
    )
    await mesh.end('two')
    expect((await mesh.stage.refusal('two')).stderr).to.include('the chain reports generation 1')
    await did('three', 'share', 'confirm')
    await did('two', 'cell', 'rejoin', '--yes')
    await mesh.run('two')
    await named(2)
    await acceptsGuestOf('three')
  })
})
