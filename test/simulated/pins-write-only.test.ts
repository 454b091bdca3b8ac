import { expect } from 'chai'
import { randomBytes } from 'node:crypto'
import { RealCell } from '../helpers/cell/cell.ts'
import { PinNodes } from '../helpers/content/pin-nodes.ts'
import { eventually } from '../helpers/processes.ts'

describe('a light node that may write pins but not read them', () => {
  let cell
  after(() => cell.close())

  it('releases its copy once the cell holds the pin', async () => {
    cell = await RealCell.of(1, { apart: true })
    const nodes = new PinNodes(cell.stage)
    const rights = ['--allow', 'content.add', '--allow', 'pin.write']
    await cell.enter('light', (await cell.stage.did('a', ['invite', '--role', 'light', ...rights, '-q'])).trim())
    await cell.stage.run('light')
    const bytes = randomBytes(100_000)
    const cid = await nodes.add('light', bytes)
    await nodes.add('a', bytes)
    await eventually('the light node pins', () => cell.stage.did('light', ['pin', 'add', cid]).catch(() => false))
    expect((await nodes.repo('light')).usedBytes).to.be.at.least(bytes.length)

    await eventually('the light node collects its copy', async () => {
      await nodes.gc('light')
      return (await nodes.repo('light')).usedBytes < bytes.length
    })
  })
})
