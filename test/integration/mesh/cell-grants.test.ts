import { rm } from 'node:fs/promises'
import { expect } from 'chai'
import type { CellDocument, ValidatorsDocument } from '../../../node/app/start/operations.ts'
import { RealCell } from '../../helpers/cell/cell.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { document, eventually } from '../../helpers/processes.ts'

describe('a cell whose founder is lost', () => {
  let cell: RealCell
  before(async () => void (cell = await RealCell.of(3)))
  after(() => cell.close())

  it('goes on inviting nodes and operators from every voter', async () => {
    await cell.end('a')
    await rm(cell.stage.path('a'), { recursive: true })
    await cell.leader()
    await cell.stage.did('b', ['members', 'rm', 'a', '--lost'])
    await cell.stage.did('c', ['invite', '--cell', 'other', '--rights', 'issue', 'found'])
    await cell.join('d', 'b')
    await cell.voters(3)
    await cell.acquainted()
  })
})

describe('grants and generations in a mesh of two operators', () => {
  let mesh: Operators
  const did = (node: string, ...args: string[]) => mesh.stage.did(node, args)
  const cellOf = (node: string) => document<CellDocument>(mesh.stage.path(node), 'cell')
  const addressOf = async (node: string) => (await mesh.stage.json<{ addresses: string[] }>(node, ['id'])).addresses[0]!

  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['alpha', 'beta'], 300)
    await Promise.all(['alpha', 'beta'].map((name) => mesh.run(name)))
    for (const name of ['two', 'three']) {
      await mesh.join(name, 'alpha', 'full')
      await mesh.run(name)
    }
    await eventually('the chain names all three members', async () => {
      const { operators } = await mesh.stage.json<ValidatorsDocument>('beta', ['validators'])
      return operators.find(({ cell }) => cell === 'alpha')?.members.length === 3
    })
  })
  after(() => mesh.close())

  it('another cell accepts a light node that a voter has admitted by its grant', async () => {
    await mesh.join('lamp', 'two', 'light')
    await mesh.run('lamp')
    await did('lamp', 'peers', 'connect', await addressOf('beta'))
    expect(await did('beta', 'query', 'status', '--peer', 'lamp')).to.include('light')
    await mesh.end('lamp')
  })

  it('a stolen node that recovers on its own stops nobody, and whom it admits is refused once it is removed', async () => {
    const full = ['alpha', 'two', 'three']
    for (const name of full) await mesh.end(name)
    await did('three', 'cell', 'recover', '--yes')
    for (const name of full) await mesh.run(name)
    await eventually('the cell has heard of it', async () =>
      (await mesh.stage.kairos('two', ['doctor', '--all'])).stdout.includes('three runs a later generation'),
    )
    await mesh.join('friend', 'three', 'light')
    await mesh.end('three')
    await did('alpha', 'member', 'rm', 'three', '--lost')
    await mesh.run('friend')
    for (const name of ['beta', 'two'])
      await eventually(`${name} refuses the new node`, async () => {
        const { stderr } = await mesh.stage.kairos('friend', ['peers', 'connect', await addressOf(name)])
        return /E_CERT_(REVOKED|NOT_FROM_GENESIS)/.test(stderr)
      })
    expect(await cellOf('alpha')).to.include({ generation: 0 })
  })
})
